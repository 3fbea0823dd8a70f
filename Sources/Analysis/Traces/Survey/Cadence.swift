import PhiArrivals
import PhiBasics

/// How many lines come at a steady pace, if they are divided among nodes in a certain way.
///
/// A gap is steady if it is within a quarter of its node's median gap, or of the gap before it. So outages and a change of pace
/// cost only a few gaps. Of lines that come at random, fewer than a third are steady.
struct Cadence {
    struct Node {
        /// In ascending order, in seconds.
        let times: [Double]
        /// The median gap in seconds; 0 if there is none.
        let interval: Double
        /// The gaps without the median one, which is steady by definition.
        let trials: Int
        let steady: Int

        init(_ times: [Double]) {
            let gaps = zip(times.dropFirst(), times).map(-)
            let interval = gaps.median ?? 0
            let near = zip(gaps, [0] + gaps).count { gap, before in
                NodePace.isSteady(gap, beside: interval) || NodePace.isSteady(gap, beside: before)
            }
            self.times = times
            self.interval = interval
            trials = max(0, gaps.count - 1)
            steady = max(0, near - 1)
        }

        var gaps: [Double] { zip(times.dropFirst(), times).map(-) }

        /// The seconds to the nearest line before this time, and to the nearest one from it on. Infinite if there is none.
        func distances(from time: Double) -> (before: Double, after: Double) {
            let next = times.partitioningIndex { $0 >= time }
            return (next > 0 ? time - times[next - 1] : .infinity, next < times.count ? times[next] - time : .infinity)
        }
    }

    /// By their codes in the column that names them.
    let nodes: [Int: Node]
    /// How often a line has another node than the line before it.
    private let turns: Int

    /// - Parameter rows: In order of time.
    init(_ rows: [TimedRow], mergesCopies: Bool = false, node: (Int) -> Int? = { _ in 0 }) {
        var times: [Int: [Double]] = [:]
        for row in rows {
            if let node = node(row.index) { times[node, default: []].append(row.time.seconds) }
        }
        nodes = times.mapValues { Node(mergesCopies ? Self.withoutCopies($0) ?? $0 : $0) }
        turns = zip(rows, rows.dropFirst()).count { node($0.index) != node($1.index) }
    }

    /// A radio repeats its report, or several gateways log it, within so many seconds.
    static let spanOfCopies = 1.0

    /// The first time of each burst; nil unless bursts are the habit of this node, and seconds apart.
    static func withoutCopies(_ times: [Double]) -> [Double]? {
        var firsts: [Double] = []
        for time in times where time > (firsts.last ?? -.infinity) + spanOfCopies { firsts.append(time) }
        let isHabit = firsts.count > 3 && firsts.count * 4 <= times.count * 3
        return isHabit && Node(firsts).interval >= 5 * spanOfCopies ? firsts : nil
    }

    /// The share of the gaps that are steady.
    var steadiness: Double { Double(steadyGaps) / Double(max(1, nodes.values.total(\.trials))) }
    var steadyGaps: Int { nodes.values.total(\.steady) }
    var unsteadyGaps: Int { nodes.values.total(\.trials) - steadyGaps }
    var isRegular: Bool { Self.isRegular(Array(nodes.values)) }
    var regularNodes: Int { nodes.values.count { Self.isRegular([$0]) } }
    /// That of the median node, in seconds.
    var interval: Double { nodes.values.filter { $0.times.count > 1 }.map(\.interval).median ?? 0 }

    /// Whether the nodes besides the busiest one are regular too, and send while others do. The states of one node follow each other.
    var hasConcurrentNodes: Bool {
        let sorted = nodes.values.sorted { ($0.trials, $0.steady, $0.interval) > ($1.trials, $1.steady, $1.interval) }
        let others = Array(sorted.dropFirst())
        // A node that died early has few gaps. They are enough if they are all like those of the busiest node.
        let gaps = others.flatMap(\.gaps)
        let keepItsPace = gaps.count >= 3 && gaps.allSatisfy { abs($0 - sorted[0].interval) < $0 / 8 }
        return (Self.isRegular(others) || keepItsPace) && turns * 2 >= others.total(\.times.count)
    }

    func hasPace(of other: Cadence) -> Bool { abs(interval - other.interval) <= interval / 4 }
    func isClearlySteadier(than other: Cadence) -> Bool { steadiness >= other.steadiness + 0.2 }

    /// The square root is a margin of two standard deviations, so that a few lines are not regular by chance.
    private static func isRegular(_ nodes: [Node]) -> Bool {
        let trials = Double(nodes.total(\.trials))
        return trials > 0 && Double(nodes.total(\.steady)) >= 0.55 * trials + trials.squareRoot()
    }
}

/// A row of a sample whose time can be read.
struct TimedRow {
    var index: Int
    var time: Int64  // ns

    /// In order of time, as the rows will be sorted.
    static func sorted(_ times: some Collection<Int64?>) -> [TimedRow] {
        var rows = times.enumerated().compactMap { index, time in time.map { TimedRow(index: index, time: $0) } }
        let steps = zip(rows, rows.dropFirst())
        if steps.count(where: { $1.time < $0.time }) > steps.count(where: { $1.time > $0.time }) { rows.reverse() }
        return rows.sorted { $0.time < $1.time }
    }
}

extension Sequence {
    func total(_ part: (Element) -> Int) -> Int { reduce(0) { $0 + part($1) } }
}
