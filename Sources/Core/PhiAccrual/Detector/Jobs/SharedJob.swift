import BinaryCoding

/// All that one detector knows of a job, for the other detectors of its cluster. Times are Unix nanoseconds.
///
/// A job's next ping may be a month away, so a detector that has missed the last one cannot wait to learn the job itself.
package struct SharedJob: Hashable, Sendable {
    let job: Job
    /// A pause may have moved the deadline of a job that was suspected before it. Only a success ends that suspicion.
    let isSuspected: Bool

    /// Two detectors give one ping times that differ by less than this.
    private static let tolerance: Int64 = 1_000_000_000

    /// Nil for a job that only the configuration knows.
    init?(_ job: Job, isSuspected: Bool) {
        guard job.hasSucceeded || !job.log.runs.isEmpty || !job.open.runs.isEmpty else { return nil }
        self.job = job
        self.isSuspected = isSuspected
    }

    package var lastPing: Int64 { (job.log.runs.map(\.time) + job.open.runs.map(\.lastStart)).max() ?? job.since }

    /// Whether it has a ping, or an excuse for a run, that the other one lacks.
    package func isNewer(than other: SharedJob) -> Bool {
        let lead = lastPing.subtractingSaturated(other.lastPing)
        if lead.magnitude >= Self.tolerance { return lead > 0 }
        let excuse = job.postponement.subtractingSaturated(other.job.postponement)
        if excuse.magnitude >= Self.tolerance { return excuse > 0 }
        return lead > 0 && (job.hasFailed != other.job.hasFailed || job.open.runs.count != other.job.open.runs.count)
    }

    /// Whether the other one has excused a run for a downtime of its detector, although the cluster would have got the ping.
    package func refutesExcuse(of other: SharedJob, listeningSince: Int64) -> Bool {
        let awaitedSince = job.open.runs.isEmpty ? job.due ?? lastPing : lastPing
        return other.job.isExcusedByDowntime && listeningSince < awaitedSince
            && other.lastPing.subtractingSaturated(lastPing) < Self.tolerance
    }
}

extension SharedJob: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(job)
        writer.write(isSuspected)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        job = try reader.state()
        isSuspected = try reader.bool()
    }

    /// The layout in which jobs changed last. With a later number, the older detectors of a cluster would refuse the same bytes.
    package static let layout = StateLayout.runs

    /// In the layout `SharedJob.layout`.
    package var bytes: [UInt8] {
        var writer = BinaryWriter()
        write(to: &writer)
        return writer.bytes
    }

    /// Nil if the bytes are damaged, or a later version wrote them.
    package init?(bytes: [UInt8], layout: UInt32) {
        guard (StateLayout.runs...StateLayout.current).contains(layout) else { return nil }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        try? self.init(from: &reader)
    }
}

extension Inspector {
    /// Nil unless the node is a job that has sent a ping, and has not said goodbye.
    package func sharedJob(of key: NodeKey) -> SharedJob? {
        guard let slot = nodes.slot(of: key), nodes[slot].isJob, nodes[slot].state.phase != .left else { return nil }
        return nodes.coldStates[slot].job.flatMap { SharedJob($0, isSuspected: nodes[slot].state.isSuspectedAnywhere) }
    }
}
