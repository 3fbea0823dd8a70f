import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorHTTP

@Suite struct `The URL of a heartbeat` {
    private func call(_ target: String, body: String = "") throws -> HeartbeatCall {
        try HeartbeatURL.call(to: "/heartbeat" + target, body: Array(body.utf8))
    }

    @Test func `has a node, an interval, labels, and a life`() throws {
        let found = try call("/sh%C3%B6p/web+1?every=250ms&label=zone=eu+1&label=team%3Dshop&life=7")
        let node = try NodeIdentity(group: "shöp", name: "web+1")
        let announcement = try NodeAnnouncement(identity: node, labels: ["zone": "eu 1", "team": "shop"])
        #expect(found == HeartbeatCall(of: announcement, interval: 250_000_000, life: "7"))
        #expect(try call("/a/b/").incarnation == nil && call("/a/b?life=8").incarnation != found.incarnation)
    }

    @Test(arguments: [("leave", Heartbeat.Report.leaving), ("fail", .failed)])
    func `has its suffix before or after the query`(suffix: String, report: Heartbeat.Report) throws {
        let found = try call("/a/b/\(suffix)?every=1s&life=7")
        #expect(found.report == report)
        #expect(try call("/a/b?every=1s&life=7/\(suffix)") == found && call("/a/b?life=7&every=1s/\(suffix)") == found)
    }

    @Test func `takes the reason of a failure from the body, as one line of text`() throws {
        #expect(try call("/a/b/fail", body: "\u{FEFF}disk\r\n\u{1b}[31mfull\n").reason?.text == "disk full")
        #expect(try call("/a/b", body: "fine").reason == nil && call("/a/b/fail").reason == nil)
    }

    @Test(arguments: [
        ("", "a group and a node"), ("/a", "a group and a node"), ("/a/%ff", "UTF-8"), ("/a/b/start", "invalid suffix"),
        ("/a/b/leave?life=7/fail", "invalid suffix"), ("/a/b?every=1", "with its unit"),
        ("/a/b?every=1s&every=2s", "repeated"),
        ("/a/b?evry=1s", "every"), ("/a/b?grace=1h", "grace"), ("/a/b?label=zone", "no value"),
        ("/a/b?life=", "invalid life"),
        ("/a/b?life", "name=value"), ("/a/b?label=a=b/leave?every=1s", "second question mark"),
        ("/a/b?label=path=/fail", "ends like a suffix"),
        ("/a/b?label=long=" + String(repeating: "x", count: 1000), "long"),
    ]) func `is refused with its mistake`(target: String, words: String) {
        let error = #expect(throws: (any Error).self) { try call(target) }
        let failure = error.map(Failure.init)
        #expect(failure?.status == .badRequest && failure?.error.message.contains(words) == true)
    }

    @Test func `is told from other paths`() {
        #expect(["/heartbeat", "/heartbeat?x", "/heartbeat/a/b"].allSatisfy(HeartbeatURL.matches))
        #expect(!["/heartbeats/a/b", "/beat/a/b", "/"].contains(where: HeartbeatURL.matches))
    }
}

@Suite struct `The progress of the HTTP server` {
    @Test(arguments: 0..<50 as Range<UInt64>) func `never passes a connection that waits, and stays close to it`(
        seed: UInt64
    ) {
        var random = SplitMix64(seed: seed)
        var queue = AcceptQueue()
        var arrivals: [Int64] = []
        var accepted = 0
        var longestWait: Int64 = 0
        var capacity = 0
        for tick in 0..<400 as Range<Int64> {
            if tick.isMultiple(of: 40) { capacity = [0, 3, 6, 100][.random(in: 0...3, using: &random)] }
            // What is accepted in this tick may not be read yet.
            let firstUnread = arrivals.dropFirst(accepted).first ?? tick
            arrivals += Array(repeating: tick, count: .random(in: 0...8, using: &random))
            accepted = min(arrivals.count, accepted + capacity)
            longestWait = max(longestWait, tick - firstUnread)
            let read = queue.note(
                waiting: arrivals.count - accepted, accepted: accepted, at: Instant(nanoseconds: tick))
            #expect(tick == 0 || read.nanoseconds < firstUnread || firstUnread == 0)
            #expect(tick - read.nanoseconds <= 2 * longestWait + 2)
        }
    }
}
