import PhiEvents
import Testing

@testable import PhiConfiguration

@Suite struct `A maintenance window` {
    private func instant(_ text: String) throws -> Int64 { try #require(Timestamp(text)).unixNanoseconds }
    private func window(_ schedule: String, _ duration: Duration = .seconds(3600), in zone: String = "UTC") throws
        -> MaintenanceWindow
    {
        let timeZone = try WindowZone(named: zone)
        return MaintenanceWindow(
            nodes: NodeSelection(groups: ["db"]), schedule: try CronSchedule(parsing: schedule), duration: duration,
            timeZone: timeZone)
    }

    @Test(arguments: [
        ("0 3 * * 0", "2026-12-18T10:00:00Z", "2026-12-20T03:00:00Z"),
        ("0 3 * * 7", "2026-12-20T03:00:00Z", "2026-12-27T03:00:00Z"),
        ("*/20 1,3-4 * * *", "2026-12-18T01:40:00Z", "2026-12-18T03:00:00Z"),
        ("10-50/20 * * * *", "2026-12-18T01:30:00Z", "2026-12-18T01:50:00Z"),
        // A Friday, or the 13th.
        ("0 0 13 * 5", "2026-12-12T00:00:00Z", "2026-12-13T00:00:00Z"),
        ("0 0 13 * 5", "2026-12-13T00:00:00Z", "2026-12-18T00:00:00Z"),
        ("0 0 29 2 *", "2026-12-18T00:00:00Z", "2028-02-29T00:00:00Z"),
    ]) func `begins at the next time that its schedule allows`(schedule: String, now: String, start: String) throws {
        #expect(try window(schedule).nextStart(after: instant(now)) == instant(start))
    }

    @Test(arguments: [
        // Clocks skip the time from 2:00 to 3:00.
        ("30 2 * * *", "2026-03-28T12:00:00Z", "2026-03-29T01:00:00Z"),
        ("30 2 * * *", "2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"),
        // They have the time from 2:00 to 3:00 twice.
        ("30 2 * * *", "2026-10-24T12:00:00Z", "2026-10-25T00:30:00Z"),
        ("30 2 * * *", "2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"),
    ]) func `happens once on each day when clocks change`(schedule: String, now: String, start: String) throws {
        #expect(try window(schedule, in: "Europe/Berlin").nextStart(after: instant(now)) == instant(start))
    }

    @Test(arguments: [
        ("CET", "01:00"), ("Japan", "18:00"), ("GMT", "03:00"),
        ("GMT+2", "01:00"), ("UTC+0530", "21:30"), ("Etc/GMT+5", "08:00"),
    ]) func `takes the zones that a job takes`(zone: String, start: String) throws {
        let next = try window("0 3 * * *", in: zone).nextStart(after: instant("2026-07-01T00:00:00Z"))
        #expect(try next == instant("2026-07-01T\(start):00Z"))
    }

    @Test(arguments: ["BST", "IST", "CST", "PST", "JST", "EST", "MST"])
    func `refuses an abbreviation that may mean another zone`(zone: String) {
        let found = problems("maintenance: [{group: db, cron: '0 3 * * *', for: 1h, timezone: \(zone)}]")
        #expect(found.count == 1 && found[0].contains("unknown time zone \"\(zone)\": write, for example, Europe/"))
    }

    @Test func `ends after its duration, and has begun for a detector that starts inside it`() throws {
        let window = try window("0 23 * * *", .seconds(2 * 3600))
        #expect(try window.end(at: instant("2026-12-18T22:59:59Z")) == nil)
        #expect(try window.end(at: instant("2026-12-18T23:00:00Z")) == instant("2026-12-19T01:00:00Z"))
        #expect(try window.end(at: instant("2026-12-19T00:30:00Z")) == instant("2026-12-19T01:00:00Z"))
        #expect(try window.end(at: instant("2026-12-19T01:00:00Z")) == nil)
        // Of windows that overlap, the last one decides.
        let long = try self.window("0 * * * *", .seconds(5400))
        #expect(try long.end(at: instant("2026-12-19T01:10:00Z")) == instant("2026-12-19T02:30:00Z"))
    }

    @Test func `is read from a file, and printed so that it can be parsed`() throws {
        let text = """
            maintenance:
              - {group: db, cron: "0 3 * * 0", for: 1h, timezone: Europe/Berlin}
              - {node: "edge/*", label: rack=7, cron: "*/5 * 1 1 *", for: 90s, alerts_only: true}
            """
        let effective = try read(text)
        #expect(effective.configuration.maintenance.map(\.isAlertsOnly) == [false, true])
        #expect(effective.configuration.maintenance[0].timeZone?.name == "Europe/Berlin")
        let again = try read(effective.yaml.joined(separator: "\n"))
        #expect(again.configuration.maintenance == effective.configuration.maintenance)
    }

    @Test(arguments: [
        ("0 3 * *", "it has 4 fields"), ("60 3 * * *", #""60" is not a number from 0 to 59"#),
        ("0 5-3 * * *", #""5-3" is not a number from 0 to 23"#),
        ("0 3 * * monday", #""monday" is not a number from 0 to 7"#),
        ("0 3 30 2 *", "no year has this day"), ("*/0 3 * * *", #""*/0" is not a number"#),
        ("1, 3 * * *", "is not a number"),
        ("5/0 3 * * *", "is not a number"), ("0 -3 * * *", "is not a number"),
    ]) func `needs a schedule that occurs`(schedule: String, reason: String) throws {
        let problems = problems("maintenance: [{group: db, cron: '\(schedule)', for: 1h}]")
        #expect(problems.count == 1 && problems[0].contains(reason), "\(problems)")
    }

    @Test(arguments: [
        ("{group: db}", "maintenance must be a list of windows"),
        ("[{cron: '0 3 * * 0', for: 1h}]", "needs cron, for, and group, node, or label"),
        ("[{group: db, cron: '0 3 * * 0'}]", "needs cron, for, and group, node, or label"),
        ("[{group: db, cron: '0 3 * * 0', for: 1h, timezone: Mars/Base}]", #"unknown time zone "Mars/Base""#),
        ("[{group: db, cron: '0 3 * * 0', for: 1h, alerts_only: maybe}]", "true or false"),
        ("[{group: db, cron: '0 3 * * 0', for: 900d}]", "at most 366d"),
        ("[{group: db, cron: '0 3 * * 0', fro: 1h}]", #"did you mean "for"?"#), ("[db]", "a mapping with the keys"),
    ]) func `is refused with what it needs`(value: String, reason: String) throws {
        let problems = problems("maintenance: \(value)")
        #expect(problems.count == 1 && problems[0].contains(reason), "\(problems)")
    }
}
