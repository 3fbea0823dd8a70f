import PhiAccrual
import PhiEvents
import PhiRoles
import Testing

@testable import PhiDetectorHTTP

/// In short: the node, its report, and what else the ping has; or the message of the refusal.
private func read(_ path: String, as target: String? = nil, body: String = "", agent: String? = nil) -> String {
    do {
        guard let url = PingURL(path) else { return "no ping" }
        let request = try url.request(for: target.flatMap(PingTarget.init), body: Array(body.utf8), agent: agent)
        guard let ping = request.ping else { return "ignored" }
        let labels = ping.node.labels.map { "\($0)=\($1)" }.sorted()
        let details = [ping.interval > 0 ? Duration.nanoseconds(ping.interval).notation : nil, ping.reason?.text]
        let options = ping.options.texts.map { "\($0): \($1)" }.sorted()
        let parts = ["\(ping.node.identity) \(ping.report)"] + details.compactMap(\.self) + labels + options
        return parts.joined(separator: "|") + (request.problem.map { "; \($0)" } ?? "")
    } catch { return Failure(error).error.message }
}

@Suite struct `The URL of a ping` {
    @Test(arguments: [
        ("/beats/a/b", "no ping"), ("/beat/a/b", "a/b alive"), ("/beat/a/b/", "a/b alive"),
        ("/beat/a/b/0?", "a/b alive"),
        ("/beat/a/fail", "a/fail alive"), ("/beat/a%20b/c+%C3%BC", "a b/c+ü alive"), ("/beat/a/b/leave", "a/b leaving"),
        ("/beat/a/b/fail", "a/b failed|no reason given"), ("/beat/a/b/255", "a/b failed|exit status 255"),
        ("/beat/a/b/start", "a/b started"), ("/beat/a/b/log?create=1", "ignored"),
        ("/beat/a/b/3?every=1d&label=team=storage&label=x=%2Flog", "a/b failed|1d|exit status 3|team=storage|x=/log"),
        ("/beat/a/b?every=1h30m/start", "a/b started|90m"), ("/beat/a/b?every=5+min?create=1", "a/b alive|5m"),
        ("/beat/a/b?label=t=u&every=1d/fail?create=1", "a/b failed|1d|no reason given|t=u"),
        ("/beat/a/b?schedule=*/5+*+*+*+*&tz=Europe/Berlin", "a/b alive|schedule: */5 * * * *|tz: Europe/Berlin"),
        (
            "/beat/a/b?schedule=@daily&tz=Europe/Berlin/fail",
            "a/b failed|no reason given|schedule: @daily|tz: Europe/Berlin"
        ),
        ("/beat/a/b?schedule=@daily&tz=+01:00/0", "a/b alive|schedule: @daily|tz: +01:00"),
        ("/beat/a/b?schedule=*/5+*+*+*+*/start?create=1", "a/b started|schedule: */5 * * * *"),
        ("/beat/a/b?schedule=0+6+*+*+*/2", "a/b failed|exit status 2|schedule: 0 6 * * *"),
        ("/beat/a/b?schedule=0+6+*+*+*%2F2", "a/b alive|schedule: 0 6 * * */2"),
        ("/beat/a/b?schedule=0+6+*+*+*/2&grace=1h", "a/b alive|grace: 1h|schedule: 0 6 * * */2"),
        ("/beat/a/b?grace=5m&max_duration=2h/7", "a/b failed|exit status 7|grace: 5m|max_duration: 2h"),
        ("/beat/a/b?cron=0+3+?+*+?&timezone=CET/1", "a/b failed|exit status 1|schedule: 0 3 ? * ?|tz: CET"),
        ("/beat/a/b/0?cron=0+3+*+*+1/2", "a/b alive|schedule: 0 3 * * 1/2"),
    ])
    func `is read`(path: String, meaning: String) { #expect(read(path) == meaning) }

    @Test(arguments: [
        ("/beat/a", "a group and a node"), ("/beat/a/-", "reserved"), ("/beat/a/b%2Fc", "separates"),
        ("/beat/a/%ff", "UTF-8"),
        ("/beat/a/%1b", "control"), ("/beat/a/b/256", "invalid suffix"), ("/beat/a/b/+1", "invalid suffix"),
        ("/beat/a/b/fail/1", "invalid suffix"), ("/beat/a/b?every=60", "with its unit"), ("/beat/a/b?every=0s", "1ms"),
        ("/beat/a/b?every=2y", "366d"), ("/beat/a/b?evry=1d", "every"), ("/beat/a/b?label=x", "no value"),
        ("/beat/a/b?every=1d&label=a=b/fail", "ends like a suffix"), ("/beat/a/b?label=a=b/3", "ends like a suffix"),
        ("/beat/a//1", "empty"), ("/beat/a/b?schedule=0+3", "2 fields"), ("/beat/a/b?tz=UTC", "needs a schedule"),
        ("/beat/a/b?schedule=@daily&tz=Europe/Berln", "unknown time zone"), ("/beat/a/b?grace=5", "invalid grace"),
        ("/beat/a/b?label=a=" + String(repeating: "x", count: 1000), "too long"),
    ])
    func `that is wrong gets its cause`(path: String, cause: String) { #expect(read(path).contains(cause)) }

    @Test(arguments: [
        ("/ping/S/backup?create=1&x&y=%ff", "g", "g/backup alive"), ("/ping/S/start/start", "g", "g/start started"),
        ("/ping/S/Backup", "g", "invalid url format"), ("/ping/S/start", "g/n", "g/n started"),
        ("/ping/S/", "g/n", "g/n alive"),
        ("/ping/S/other", "g/n", "invalid url format"), ("/ping/S/256", "g/n", "invalid url format"),
        ("/ping/S?rid=1", "g/n", "g/n alive; invalid uuid format"),
        (
            "/ping/S/1?rid=728b3763-ea80-4113-9fc0-f49b3adf226a", "g/n",
            "g/n failed|exit status 1|rid: 728b3763-ea80-4113-9fc0-f49b3adf226a"
        ),
        ("/api/push/S?status=up&msg=OK&ping=", "g/n", "g/n alive"),
        ("/api/push/S?status=&ping&every=1m", "g/n", "g/n alive|1m"),
        ("/api/push/S?status=UP&msg=disk+full", "g/n", "g/n failed|disk full"),
        ("/api/push/S?status=down&msg=disk+95%&ping=", "g/n", "g/n failed|disk 95%"),
        ("/api/push/S?status=down&msg=gr%FCn+%+1&msg=%C3%BC", "g/n", "g/n failed|gr\u{FFFD}n % 1 ü"),
        ("/api/push/S?msg=42%&msg", "g/n", "g/n alive"),
        ("/api/push/S?status=up&status=%", "g/n", "g/n failed|no reason given"),
        ("/ping/S?msg=100%&label=nightly", "g/n", "g/n alive"),
        ("/ping/S/backup?create=1/start", "g", "g/backup started"),
        ("/ping/S/backup?create=1/fail", "g", "g/backup failed|no reason given"),
        (
            "/ping/S?rid=728b3763-ea80-4113-9fc0-f49b3adf226a/7?create=1", "g/n",
            "g/n failed|exit status 7|rid: 728b3763-ea80-4113-9fc0-f49b3adf226a"
        ),
        ("/api/push/S?ping=-1", "g/n", "invalid ping: expected 0 to 100000000000 ms"),
        ("/api/push/S", "g", "the secret stands for a group: write /ping/SECRET/NODE"),
    ])
    func `of another service is read as there`(path: String, target: String, meaning: String) {
        #expect(read(path, as: target) == meaning)
    }

    @Test(arguments: [
        "/3?evry=1d", "?evry=1d/3", "/3?label=x", "/3?grace=1h&grace=2h", "/3?cron=daily", "/3?x", "/3?tz=%ff",
        "?every=5/3",
    ])
    func `keeps its failure beside a wrong parameter`(rest: String) {
        #expect(
            read("/beat/a/b" + rest).hasPrefix("a/b failed|exit status 3") && read("/beat/a/b" + rest).contains("; "))
    }

    @Test(arguments: ["?/3", "?every=1d&grace/3", "?every=1d&/fail"])
    func `is no success if a parameter without a value hides its suffix`(query: String) {
        #expect(read("/beat/a/b" + query).hasPrefix("the last parameter has no value"))
    }

    @Test func `gives the end of a body as one line without controls`() {
        let end = "\n\u{1b}[1;31mdisk\u{1b}(B\r\n  \u{1b}]8;;link\u{1b}\\full \u{1b}]0;title\u{7}\u{8}\n"
        #expect(read("/beat/a/b/2", body: end) == "a/b failed|exit status 2: disk full \\u{8}")
        let reason = read("/beat/a/b/2", body: String(repeating: "ü", count: 500) + end)
        #expect(reason.hasPrefix("a/b failed|exit status 2: …üü") && reason.hasSuffix("üü disk full \\u{8}"))
    }

    @Test func `takes the end of Alertmanager's alert for a failure`() {
        func body(_ status: String) -> String {
            #"{"receiver":"phi","status":"\#(status)","alerts":[{"status":"resolved"}]}"#
        }
        #expect(read("/beat/a/b", body: body("firing"), agent: "Alertmanager/0.25.0") == "a/b alive")
        #expect(read("/beat/a/b", body: body("resolved"), agent: "Alertmanager/0.25.0").hasPrefix("a/b failed"))
        #expect(read("/beat/a/b", body: body("resolved"), agent: "curl/8") == "a/b alive")
    }
}
