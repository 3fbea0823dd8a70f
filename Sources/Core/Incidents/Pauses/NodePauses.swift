import PhiAccrual

/// The pauses of nodes: when each one ends, and what people are told of it.
struct NodePauses: Sendable {
    /// An end that moves by less than this is the same end. Each answer of a detector gives it with a small error.
    private static let tolerance = Duration.seconds(5)

    private var ends = Timers<NodeIdentity>()
    private var shown: [NodeIdentity: Incident.Pause] = [:]

    var nodes: [NodeIdentity] { shown.keys.sortedByName() }
    var nextEnd: Instant? { ends.next }

    subscript(node: NodeIdentity) -> Incident.Pause? { shown[node] }

    /// The pause with its end on the present wall clock, which may have been set since the pause began.
    func present(of node: NodeIdentity, at moment: Moment) -> Incident.Pause? {
        guard let end = ends[node], let pause = shown[node] else { return nil }
        if Self.isSame(end, moment.instant(of: pause.until)) { return pause }
        return Incident.Pause(until: moment.time(of: end), reason: pause.reason)
    }

    /// - Returns: Whether people would be told something else now.
    mutating func set(_ pause: Incident.Pause, of node: NodeIdentity, at moment: Moment) -> Bool {
        let end = moment.instant(of: pause.until)
        let keepsEnd = ends[node].map { Self.isSame($0, end) } ?? false
        ends[node] = end
        if keepsEnd, shown[node]?.reason == pause.reason { return false }
        shown[node] = pause
        return true
    }

    private static func isSame(_ a: Instant, _ b: Instant) -> Bool { max(a - b, b - a) < tolerance }

    mutating func remove(_ node: NodeIdentity) {
        ends[node] = nil
        shown[node] = nil
    }

    /// Removes a pause that is over, and returns its node.
    mutating func popEnded(at now: Instant) -> NodeIdentity? {
        let node = ends.popDue(at: now)
        if let node { shown[node] = nil }
        return node
    }
}

extension Incident.Pause {
    /// Of two pauses of one node, the one that ends later counts.
    package static func later(_ a: Self, _ b: Self) -> Self { a.until < b.until ? b : a }
}
