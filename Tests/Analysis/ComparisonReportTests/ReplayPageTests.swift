import PhiEvaluation
import Testing

@testable import PhiArrivalReport

@Suite struct `The report of a replay` {
    /// A heartbeat each second with a timeout of two. Each hundredth is late, and later than the one before.
    private func replay(heartbeats: Int64) -> (digest: ReplayDigest, html: String) {
        var (recorder, digest, last) = (QualityRecorder(), ReplayDigest(), Int64(0))
        let second: Int64 = 1_000_000_000
        for number in 0..<heartbeats {
            let now = last + (number % 100 == 99 ? 3 + number / 100 : 1) * second
            let arrival = JudgedArrival(
                node: 0, at: now, step: 1, delay: nil, phi: 0.3, previousDeadline: last + 2 * second,
                deadline: now + 2 * second)
            if var gap = recorder.record(arrival) {
                if gap.isLate { gap.ending = .mistake }
                gap.thresholdPhi = 2.5
                digest.add(gap, of: "<script>")
            }
            last = now
        }
        return (digest, ReplayPage(facts: [("trace", "<script>")], recorder.report(), digest).html)
    }

    @Test func `counts all false suspicions, and lists the longest with what preceded them`() {
        let (digest, html) = replay(heartbeats: 8000)
        #expect(digest.periods.count <= 512 && digest.periods.values.map(\.mistakes).reduce(0, +) == 80)
        #expect(digest.mistakes.map(\.gap.seconds) == (33...82).reversed().map(Double.init))
        #expect(digest.survival.dropFirst().first?.share == 80.0 / 7999)
        #expect(
            html.contains("the 50 longest of 80") && html.contains("1 s, 1 s, 1 s, 1 s, 1 s")
                && !html.contains("<script"))
        #expect(html.ranges(of: "<figure").count == 3)
    }

    @Test func `charts the mean threshold of each period`() {
        let (digest, html) = replay(heartbeats: 8000)
        #expect(digest.periods.values.allSatisfy { $0.thresholds.sum / Double($0.thresholds.count) == 2.5 })
        #expect(html.contains("mean threshold"))
    }

    @Test func `has a row for each node, the one with the most false suspicions first`() {
        var (digest, _) = replay(heartbeats: 251)
        var gap = digest.mistakes[0].before[0]
        (gap.seconds, gap.timeout, gap.lost) = (86_400, 129_600, 3)
        digest.add(gap, of: "!daily")
        let html = ReplayPage(facts: [], QualityRecorder().report(), digest).html
        let rows = html.matches(of: /<tr><th scope="row">(.*)<\/tr>/).map {
            String($0.1).replacing(/(<[^>]*>)+/, with: "|")
        }
        #expect(rows.prefix(2) == ["&lt;script&gt;|2|250|0|1.02 s|4 s|2 s|", "!daily|0|1|3|1 d|1 d|1 d 12 h|"])
    }

    @Test(arguments: [0, 1, 2] as [Int64]) func `claims no rate for a short trace`(heartbeats: Int64) {
        #expect(
            !replay(heartbeats: heartbeats).html.contains("month"))
    }

    @Test(arguments: [(1_742_216_707, "2025-03-17 13:06:07 UTC"), (500, "60.0 s")] as [(Int64, String)])
    func `shows doubts and outages unfolded`(start: Int64, lastHeard: String) {
        let page = ReplayPage(
            doubts: [("doubt", "rows <dropped>")],
            outages: OutageTable(
                [.init(node: "vpn", lastHeard: .seconds(start + 60))], total: 1, endOfInput: .seconds(start + 90),
                clock: ReplayClock(start: .seconds(start))), facts: [], QualityRecorder().report(), ReplayDigest())
        let unfolded = page.html.split(separator: "<details>")[0]
        #expect(unfolded.contains("rows &lt;dropped&gt;") && unfolded.contains("<td>\(lastHeard)</td>"))
    }

    @Test func `puts the dot of a false suspicion on its own gap, and not on an outage beside it`() throws {
        var (digest, _) = replay(heartbeats: 1099)
        var mistake = try #require(digest.mistakes.first).gap
        var outage = mistake
        outage.seconds = 900
        outage.ending = .outage
        mistake.seconds = 77
        for gap in [outage, mistake] { digest.add(gap, of: "vpn") }
        let period = try #require(digest.periods.values.first { $0.longest == 900 })
        #expect(period.longestMistake == 77)
    }

    @Test func `does not round an outage to whole minutes`() {
        let page = ReplayPage(
            outages: OutageTable(
                [.init(node: "vpn", lastHeard: .seconds(60), end: .seconds(210))], total: 1, endOfInput: .seconds(300),
                clock: ReplayClock(start: .seconds(0))), facts: [], QualityRecorder().report(), ReplayDigest())
        #expect(page.html.contains("<td>150 s</td>"))
    }
}
