import PhiEvents
import PhiRequests
import PhiWatching
import Testing

@testable import PhiCommands

@Suite struct `The table of availability` {
    @Test func `has the outages of a single node, and never rounds up to 100%`() {
        func time(_ seconds: Int64) -> Timestamp { Timestamp(unixNanoseconds: seconds * 1_000_000_000) }
        var row = AvailabilityAnswer.Row(
            seconds: .init(trusted: 80_000, suspected: 0.01, paused: 540, left: 0, unknown: 4))
        (row.group, row.node, row.outages, row.longestOutageSeconds) = ("db", "a", 1, 0.01)
        row.lastOutages = [.init(began: time(60), ended: time(60), seconds: 0.01)]
        var answer = AvailabilityAnswer(
            from: time(0), to: time(86_000), level: "suspect", knownSince: time(5), total: row)
        (answer.count, answer.nodes) = (1, [row])
        let table = AvailabilityTable(times: TimeText(isUTC: true, today: time(0)))
        #expect(
            table.lines(answer) == [
                "level suspect, from 00:00:00 UTC to 23:53:20 UTC",
                "NODE  AVAILABILITY  SUSPICIONS  LONGEST  SUSPECTED  PAUSED  LEFT  UNKNOWN",
                "db/a  99.999%       1           10 ms    10 ms      9 min   -     4 s", "",
                "SUSPECTED AT  UNTIL         DURATION", "00:01:00 UTC  00:01:00 UTC  10 ms",
            ])
        #expect(table.limitation(of: answer) == "the detector's history begins at 00:00:05 UTC")
    }

    @Test func `has both dates for a range that began before today`() {
        let now = Timestamp(unixNanoseconds: 90_000_000_000_000)
        let range = TimeText(isUTC: true, today: now).range(from: Timestamp(unixNanoseconds: 0), to: now)
        #expect(range == "from 1970-01-01 00:00:00 UTC to 1970-01-02 01:00:00 UTC")
    }
}
