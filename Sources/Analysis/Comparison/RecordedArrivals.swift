import PhiAccrual
import PhiArrivalFiles
import PhiArrivals
import PhiNetworkProfiles
import PhiTraces

/// A recording in memory: the fresh heartbeats of its nodes, in order of arrival.
package struct RecordedArrivals: Sendable {
    package struct Node: Sendable {
        package var name: String
        /// Number of fresh heartbeats, without those that end no gap, such as the first one.
        package fileprivate(set) var arrivals = 0
        fileprivate var last: (sequence: Int64, arrival: Int64)?  // arrival in ns
        fileprivate var usualInterval = UsualInterval()

        /// The mean time per sequence number apart from outages, in nanoseconds; 0 without a gap.
        package var interval: Double { usualInterval.nanoseconds }
    }
    package var name: String
    package private(set) var nodes: [Node]
    package private(set) var heartbeats: [RecordedHeartbeat] = []
    /// Arrival of each heartbeat, in nanoseconds of the recording's clock.
    private(set) var times: [Int64] = []
    /// The indices of the heartbeats that end an outage. Detectors learn from these, but are not judged by them.
    private(set) var outages: Set<Int> = []
    package var samples: Int { nodes.reduce(0) { $0 + $1.arrivals } }
    /// Median of the nodes' intervals, in nanoseconds; one second if none is known.
    var medianInterval: Double { nodes.map(\.interval).filter { $0 > 0 }.median ?? 1e9 }

    package init(name: String, nodes: [String]) {
        self.name = name
        self.nodes = nodes.map { Node(name: $0) }
    }

    /// The file's name up to the first dot.
    package static func name(ofFile path: String) -> String {
        let file = path.split(separator: "/").last.map(String.init) ?? path
        return file.split(separator: ".").first.map(String.init) ?? file
    }

    /// Reads a whole trace or recording. Duplicate and out-of-order heartbeats are left out.
    package init(_ file: ArrivalFile, onNote: (TraceNote) -> Void = { _ in }) throws(TraceError) {
        self.init(name: Self.name(ofFile: file.path), nodes: [])
        let source = try file.open()
        try source.forEachArrival(onNote: onNote) { row in
            if row.node == nodes.count { nodes.append(Node(name: source.nodes[row.node])) }
            if row.silence != .gap { nodes[row.node].last = nil }
            append(row.sequence, at: row.arrival, node: row.node)
        }
        outages = findOutages()
    }

    /// As in a replay, an outage is a silence in which the last level of the default detector suspects the node.
    private func findOutages() -> Set<Int> {
        let levels = Level.standard
        let standard = DetectorRun(
            policy: levels[0].policy, model: .adaptive(.init(profile: NetworkProfile.any?.lateness)),
            laterLevels: Array(levels.dropFirst()))
        var found: Set<Int> = []
        standard.run(self) { step, detector in
            guard step.number > 0, let deadline = detector.deadline(of: step.key, level: levels.count - 1) else {
                return
            }
            if deadline.nanoseconds < step.now { found.insert(step.index) }
        }
        return found
    }

    /// Appends one heartbeat with its arrival in nanoseconds. Duplicate and out-of-order heartbeats are left out.
    package mutating func append(_ sequence: Int64, at arrival: Int64, node: Int) {
        guard let last = nodes[node].last else {
            nodes[node].last = (sequence, arrival)
            append(RecordedHeartbeat(node: node, arrival: nil), at: arrival)
            return
        }
        let step = sequence.subtractingSaturated(last.sequence)
        guard step > 0 else { return }
        let next = Arrival(gap: arrival.subtractingSaturated(last.arrival), step: step)
        nodes[node].last = (sequence, arrival)
        nodes[node].arrivals += 1
        nodes[node].usualInterval.add(next)
        append(RecordedHeartbeat(node: node, arrival: next), at: arrival)
    }

    private mutating func append(_ heartbeat: RecordedHeartbeat, at time: Int64) {
        heartbeats.append(heartbeat)
        times.append(time)
    }

    /// This recording with the gaps of each node counted in its unit, as if that were a second. `times` stay as they are.
    /// - Parameter units: In nanoseconds, above 0.
    func scaled(from units: [Double]) -> RecordedArrivals {
        var scaled = self
        for node in nodes.indices { scaled.nodes[node].usualInterval = UsualInterval() }
        for (index, heartbeat) in heartbeats.enumerated() {
            guard let arrival = heartbeat.arrival else { continue }
            let gap = Int64(saturating: (Double(arrival.gap) * 1e9 / units[heartbeat.node]).rounded())
            scaled.heartbeats[index].arrival?.gap = gap
            scaled.nodes[heartbeat.node].usualInterval.add(Arrival(gap: gap, step: arrival.step))
        }
        return scaled
    }

    /// The arrivals of each node, by node.
    package var arrivalsByNode: [[Arrival]] {
        var arrivals = nodes.map { node in
            var own: [Arrival] = []
            own.reserveCapacity(node.arrivals)
            return own
        }
        for heartbeat in heartbeats {
            if let arrival = heartbeat.arrival { arrivals[heartbeat.node].append(arrival) }
        }
        return arrivals
    }
}
