import PhiAccrual
import PhiEvents

/// What the programs of three nodes do in a few minutes. It says nothing of the way that their messages take.
struct GeneratedLives {
    /// One start of a program.
    struct Life {
        let node: String
        /// Counts the starts of all programs, from 1.
        let number: UInt32
        let name: String
        let start: Duration
        let interval: Duration
        let announcesInterval: Bool
    }
    enum Deed {
        case send(Heartbeat.Report, by: Life, labels: [String: String])
        case restartDetector
    }
    /// In order of time.
    private(set) var deeds: [(at: Duration, deed: Deed)] = []
    private var random: SplitMix64
    private var overlaps: [ClosedRange<Duration>] = []
    private var starts: UInt32 = 0
    private let stalls: [ClosedRange<Double>]

    static let length = Duration.seconds(150)

    /// - Parameters:
    ///   - stalls: The ranges from which the lengths of stalls are drawn, in seconds.
    ///   - restartsInOverlaps: Whether the detector may restart while two lives of a node run.
    init(seed: UInt64, stalls: [ClosedRange<Double>], restartsInOverlaps: Bool = false) {
        random = SplitMix64(seed: seed)
        self.stalls = stalls
        for node in ["a", "b", "c"] {
            var start = seconds(0...1)
            while start < Self.length { start = addLife(of: node, from: start) }
        }
        if chance(0.5) {
            let times = (0..<10).map { _ in seconds(20...140) }
            let time = times.first { time in restartsInOverlaps || !overlaps.contains { $0.contains(time) } }
            if let time { deeds.append((time, .restartDetector)) }
        }
        deeds.sort { $0.at < $1.at }
        // The detector is away for a second, and misses what is sent meanwhile.
        for (restart, deed) in deeds {
            if case .restartDetector = deed { deeds.removeAll { $0.at > restart && $0.at < restart + .seconds(1.1) } }
        }
    }

    /// - Returns: When the next life of the node starts.
    private mutating func addLife(of node: String, from start: Duration) -> Duration {
        starts += 1
        let life = Life(
            node: node, number: starts, name: "\(random.next())", start: start, interval: .seconds(1),
            announcesInterval: node != "c")
        var labels = ["version": "\(starts)"]
        let end = min(Self.length, start + seconds(5...70))
        var now = start
        while now < end {
            deeds.append((now, .send(.alive, by: life, labels: labels)))
            now += life.interval
            if chance(0.03) { now += seconds(stalls[.random(in: stalls.indices, using: &random)]) }
            if chance(0.02) { labels["role"] = "\(random.next() % 3)" }
            if chance(0.01) { deeds.append((now - seconds(0.1...0.4), .send(.failed, by: life, labels: labels))) }
        }
        let report: Heartbeat.Report? = [nil, .leaving, .failed][.random(in: 0...2, using: &random)]
        if let report { deeds.append((now, .send(report, by: life, labels: labels))) }
        // In a rolling deploy, or by mistake, the next life starts while this one goes on.
        let overlap = chance(0.3) ? min(seconds(1...20), (now - start) / 2) : nil
        if let overlap { overlaps.append(now - overlap - .seconds(1.1)...now) }
        return overlap.map { now - $0 } ?? now + seconds(chance(0.5) ? 0.05...0.5 : 20...25)
    }

    /// What a node has sent, for the message of a failed test: the second, the life, and the report.
    func story(of node: String) -> String {
        deeds.compactMap { time, deed in
            guard case .send(let report, let life, _) = deed else { return "\(time): the detector restarts" }
            let end = report == .alive ? "" : " \(report)"
            return life.node == node ? "\(time.nanoseconds / 1_000_000_000):\(life.number)\(end)" : nil
        }.joined(separator: ", ")
    }

    private mutating func chance(_ probability: Double) -> Bool { .random(in: 0..<1, using: &random) < probability }
    private mutating func seconds(_ range: ClosedRange<Double>) -> Duration {
        .microseconds(Int(Double.random(in: range, using: &random) * 1e6))
    }
}
