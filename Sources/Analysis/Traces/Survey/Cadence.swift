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

    /// The busiest first.
    let nodes: [Node]
    /// How often a line has another node than the line before it.
    private var turns = 0

    /// - Parameters:
    ///   - rows: In order of time.
    ///   - node: The number of a row's node, from 0.
    init(_ rows: [TimedRow], mergesCopies: Bool = false, node: (Int) -> Int? = { _ in 0 }) {
        var times: [[Double]] = []
        var last: Int?
        for row in rows {
            guard let node = node(row.index) else { continue }
            while times.count <= node { times.append([]) }
            if !mergesCopies || times[node].last != row.time.seconds { times[node].append(row.time.seconds) }
            if node != last ?? node { turns += 1 }
            last = node
        }
        let all = times.filter { !$0.isEmpty }.map { Node(mergesCopies ? Self.withoutCopies($0) ?? $0 : $0) }
        nodes = all.sorted { ($0.trials, $0.steady, $0.interval) > ($1.trials, $1.steady, $1.interval) }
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
    var steadiness: Double { Double(steadyGaps) / Double(max(1, trials)) }
    var steadyGaps: Int { nodes.total(\.steady) }
    var trials: Int { nodes.total(\.trials) }
    var isRegular: Bool { Self.isRegular(nodes) }
    var regularNodes: Int { nodes.count { Self.isRegular([$0]) } }
    /// That of the median node, in seconds.
    var interval: Double { nodes.filter { $0.times.count > 1 }.map(\.interval).median ?? 0 }

    /// Whether nodes come back after others. The places or states of one node follow each other.
    var overlaps: Bool { (turns - nodes.count + 1) * 20 >= nodes.dropFirst().total { $0.times.count - 1 } }
    /// Whether most lines of the nodes besides the busiest one stand between the lines of other nodes.
    var takesTurns: Bool { turns * 2 >= nodes.dropFirst().total(\.times.count) }

    /// Whether the nodes besides the busiest one are regular.
    var hasRegularOthers: Bool {
        let others = Array(nodes.dropFirst())
        guard !Self.isRegular(others) else { return true }
        // A node that died early has few gaps. They are enough if they are all like those of the busiest node.
        let gaps = others.flatMap(\.gaps)
        return gaps.count >= 3 && gaps.allSatisfy { abs($0 - nodes[0].interval) < $0 / 8 }
    }

    func hasPace(of other: Cadence) -> Bool { abs(interval - other.interval) <= interval / 4 }

    /// Whether it has more steady gaps than chance can explain: the margin is two standard deviations.
    func isSteadier(than other: Cadence, byMoreThan gaps: Int = 0) -> Bool {
        let trials = Double(min(trials, other.trials))
        let unsteady = (2 - steadiness - other.steadiness) * trials
        return (steadiness - other.steadiness) * trials > 2 * unsteady.squareRoot() + Double(gaps)
    }

    /// Whether it divides the lines better than the other. A new series can hide a long gap, so it counts as one.
    ///
    /// - Parameter mayJoinSeries: Whether it also wins by joining series that follow each other, such as the sessions of a node.
    func outdoes(_ other: Cadence, mayJoinSeries: Bool = false) -> Bool {
        guard isRegular else { return false }
        if isSteadier(than: other, byMoreThan: max(0, nodes.count - other.nodes.count)) { return true }
        return mayJoinSeries && steadyGaps > other.steadyGaps && hasPace(of: other)
    }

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
