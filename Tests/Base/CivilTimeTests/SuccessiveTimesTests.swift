import PhiCivilTime
import Testing

extension TimeReader {
    /// Seconds from each row to the next.
    fileprivate mutating func steps(_ rows: [String]) throws -> [Int64] {
        let times = try rows.map { try seconds($0) }
        return zip(times, times.dropFirst()).map { $1 - $0 }
    }
}

@Suite struct `The times of successive rows` {
    @Test(arguments: [
        ["23:59:54", "23:59:57", "00:00:00", "00:00:03"],
        ["Dec 31 23:59:54", "Dec 31 23:59:57", "Jan  1 00:00:00", "Jan  1 00:00:03"],
        ["Feb 28 23:59:54", "Feb 28 23:59:57", "Feb 29 00:00:00", "Feb 29 00:00:03"],
        ["Feb 29 23:59:54", "Feb 29 23:59:57", "Mar  1 00:00:00", "Mar  1 00:00:03"],
        ["03/04/2025 23:59:54", "03/04/2025 23:59:57", "04/04/2025 00:00:00", "04/04/2025 00:00:03"],
        ["03/04/2025 23:59:54", "03/04/2025 23:59:57", "03/05/2025 00:00:00", "03/05/2025 00:00:03"],
        ["03/12/2025 23:59:54", "03/12/2025 23:59:57", "03/13/2025 00:00:00", "03/13/2025 00:00:03"],
        ["25/03/17 23:59:54", "25/03/17 23:59:57", "25/03/18 00:00:00", "25/03/18 00:00:03"],
        ["2025-10-26 02:59:54", "2025-10-26 02:59:57", "2025-10-26 02:00:00", "2025-10-26 02:00:03"],
        ["2025-03-30 01:59:54", "2025-03-30 01:59:57", "2025-03-30 03:00:00", "2025-03-30 03:00:03"],
    ]) func `keep their gaps where the calendar or the clock turns`(rows: [String]) throws {
        var forward = try TimeReader(zone: "Europe/Berlin")
        #expect(try forward.steps(rows) == [3, 3, 3])
        var backward = try TimeReader(zone: "Europe/Berlin")
        #expect(try backward.steps(rows.reversed()) == [-3, -3, -3])
    }

    @Test func `pass the repeated hour also if they are far apart or swapped`() throws {
        var (sparse, swapped) = (try TimeReader(zone: "Europe/Berlin"), try TimeReader(zone: "Europe/Berlin"))
        let far = ["01:15", "02:00", "02:45", "02:30", "03:15"].map { "2025-10-26 \($0)" }
        #expect(try sparse.steps(far) == [2700, 2700, 2700, 2700])
        let near = ["01:59:00", "02:59:56", "02:00:00", "02:59:58", "02:00:02"].map { "2025-10-26 \($0)" }
        #expect(try swapped.steps(near) == [3656, 4, -2, 4])
    }

    @Test func `must not be skipped by the clocks of their zone`() throws {
        var reader = try TimeReader(zone: "Europe/Berlin")
        let error = #expect(throws: InvalidTime.self) { try reader.seconds("2025-03-30 02:30") }
        #expect(error?.reason.contains("skip it on 2025-03-30") == true)
    }

    @Test(arguments: [
        (["2025-10-26 02:59:54", "2025-10-26 02:59:57", "2025-10-26 02:00:00"], true),
        (["2025-03-09 01:59:54", "2025-03-09 01:59:57", "2025-03-09 03:00:00"], true),
        (["2025-03-11 01:59:54", "2025-03-11 01:59:57", "2025-03-11 03:00:00"], false),
        (["2025-03-09 01:59:54Z", "2025-03-09 01:59:57Z", "2025-03-09 03:00:00Z"], false),
    ]) func `without a zone are noted where they jump like summer time`(rows: [String], isNoted: Bool) throws {
        var reader = TimeReader()
        _ = try reader.steps(rows)
        #expect(reader.notes.contains { $0.contains("--timezone") } == isNoted)
    }

    @Test func `are refused where day and month give different gaps`() throws {
        let rows = ["01/03/2025 10:00", "02/03/2025 10:00", "13/03/2025 10:00"]
        var (unknown, surveyed, stated) = (TimeReader(), TimeReader(), try TimeReader(format: "day-first"))
        #expect(throws: InvalidTime.ambiguousDate) { try unknown.steps(rows) }
        for row in rows { withBytes(row) { surveyed.survey($0) } }
        #expect(try surveyed.steps(rows) == [86_400, 11 * 86_400] && surveyed.notes.isEmpty)
        #expect(try stated.steps(rows) == [86_400, 11 * 86_400] && stated.notes.isEmpty)
    }

    @Test func `say which order they assumed, and if it proved wrong`() throws {
        var reader = TimeReader()
        _ = try reader.steps(["03/04/2025 23:59"])
        #expect(reader.notes.count == 1 && reader.notes[0].contains("read as 2025-04-03"))
        _ = try reader.steps(["03/05/2025 00:00"])
        #expect(reader.notes.count == 1 && reader.notes[0].contains("30 days off; add --time-format month-first"))
    }

    @Test func `without a year are the latest such ones`() throws {
        var reader = try TimeReader(now: monday + 300 * 86_400)
        #expect(try reader.seconds("Mar 17 13:05:07") == monday)
    }
}
