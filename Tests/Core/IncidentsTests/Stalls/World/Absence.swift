/// The truth about a time in which one node gave no sign of life. All times are seconds since the world began.
struct Absence {
    enum Connection {
        case own
        /// A program sends for several nodes of its own through it.
        case shared
    }
    let node: WorldNode
    /// The last heartbeat, or the last good run of a job.
    let start: Double
    /// The next heartbeat or good run.
    let end: Double
    /// Whether a new process sends the heartbeat at the end.
    var endsInNewLife = false
    /// When the node's connection closes. It stays closed until the end.
    var closing: (at: Double, connection: Connection)?
    /// When a failure of the node, or of a run, is reported.
    var reports: [Double] = []
    var pause: Range<Double>?
    /// Nil if the node is absent for a reason of its own.
    var commonCause: CommonCause?

    /// When probes of the node fail.
    var failedProbes: [Double] {
        guard node.role == .probed else { return [] }
        return Array(stride(from: start + node.interval, to: end, by: node.interval))
    }
}

/// What makes several nodes absent at once.
struct CommonCause: Hashable {
    enum Kind {
        case rack, group, machine, proxy, relay
        /// The nodes share nothing but the moment.
        case coincidence
    }
    let kind: Kind
    let start: Double
    /// From the return of the first node to that of the last node, apart from stragglers.
    let repair: ClosedRange<Double>
    /// Whether the cause has struck most nodes of its domain, so that their return shows the repair.
    let isMostOfDomain: Bool
}

extension Absence: CustomStringConvertible {
    var description: String {
        var parts = ["\(node.path) absent \(start)–\(end)"]
        if endsInNewLife { parts.append("new life") }
        if let closing { parts.append("\(closing.connection) connection closes at \(closing.at)") }
        if let first = reports.first { parts.append("\(reports.count) failures reported from \(first)") }
        if let pause { parts.append("paused \(pause)") }
        if let commonCause { parts.append("\(commonCause.kind) repaired \(commonCause.repair)") }
        return parts.joined(separator: ", ")
    }
}
