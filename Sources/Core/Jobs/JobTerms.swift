import PhiBasics
import PhiBinaryCoding

/// What a user states about a job, in a ping or in the configuration. Times are nanoseconds, and nil means that nothing is stated.
package struct JobTerms: Hashable, Sendable {
    package var schedule: CronSchedule?
    /// The zone of the schedule. Without one, that is UTC.
    package var zone: ZoneOffsets?
    /// The time between two runs. A schedule overrides it.
    package var every: Int64?
    /// How long after its due time a run may end.
    package var grace: Int64?
    /// How long a run may take after its start.
    package var maxDuration: Int64?

    package init() {}

    /// Whether they say when runs are due.
    package var hasTiming: Bool { schedule != nil || every != nil }

    /// Whether they say more about the deadline than an interval does, so that a plain timeout would contradict them.
    package var statesDeadline: Bool { schedule != nil || grace != nil }

    /// These terms, with the others for what they leave open. An interval also overrides a schedule of the others.
    package func overriding(_ others: JobTerms) -> JobTerms {
        var terms = JobTerms()
        terms.schedule = hasTiming ? schedule : others.schedule
        terms.zone = zone ?? others.zone
        terms.every = every ?? others.every
        terms.grace = grace ?? others.grace
        terms.maxDuration = maxDuration ?? others.maxDuration
        return terms
    }
}

/// The terms of jobs in the configuration.
package struct JobTable: Hashable, Sendable {
    /// By the name of the group.
    package var groups: [String: JobTerms] = [:]
    /// Each includes the terms of its group.
    package var nodes: [NodeIdentity: JobTerms] = [:]

    package init() {}

    package subscript(node: NodeIdentity) -> JobTerms { nodes[node] ?? groups[node.group] ?? JobTerms() }
}

/// What the pings of a job have stated.
///
/// One ping by hand, without the usual parameters, must not change the job's deadlines. So each term lasts for some runs without it.
struct AnnouncedTerms: Hashable, Sendable {
    private(set) var terms = JobTerms()
    /// The runs in a row that have lacked each term.
    private var runsWithoutTiming: UInt8 = 0
    private var runsWithoutGrace: UInt8 = 0
    private var runsWithoutMaxDuration: UInt8 = 0

    static let lastingRuns: UInt8 = 8

    mutating func announce(_ new: JobTerms) {
        if new.hasTiming {
            terms.schedule = new.schedule
            terms.zone = new.zone
            terms.every = new.every
            runsWithoutTiming = 0
        }
        if new.grace != nil {
            terms.grace = new.grace
            runsWithoutGrace = 0
        }
        if new.maxDuration != nil {
            terms.maxDuration = new.maxDuration
            runsWithoutMaxDuration = 0
        }
    }

    /// Call it before the terms of the run's last ping are announced.
    /// - Parameter hasOtherTiming: Whether the job has due times without an announcement.
    mutating func countRun(hasOtherTiming: Bool) {
        func hasLapsed(_ runs: inout UInt8) -> Bool {
            runs = min(runs + 1, Self.lastingRuns)
            return runs == Self.lastingRuns
        }
        if hasLapsed(&runsWithoutTiming), hasOtherTiming {
            terms.schedule = nil
            terms.zone = nil
            terms.every = nil
        }
        if hasLapsed(&runsWithoutGrace) { terms.grace = nil }
        if hasLapsed(&runsWithoutMaxDuration) { terms.maxDuration = nil }
    }
}

extension JobTerms: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(schedule) { $0.write($1.description) }
        writer.write(zone) { $0.write($1) }
        for time in [every, grace, maxDuration] { writer.write(time) }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        schedule = try reader.optional { reader throws(CorruptData) in
            let text = try reader.text()
            guard let schedule = try? CronSchedule(parsing: text) else { throw CorruptData("a schedule is invalid") }
            return schedule
        }
        zone = try reader.optional { reader throws(CorruptData) in try reader.state() }
        every = try reader.optionalTime()
        grace = try reader.optionalTime()
        maxDuration = try reader.optionalTime()
    }
}

extension JobTable: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(groups.count))
        for (name, terms) in groups.sorted(by: { $0.key < $1.key }) {
            writer.write(name)
            writer.write(terms)
        }
        writer.write(UInt32(nodes.count))
        for (node, terms) in nodes.sorted(by: { $0.key.description < $1.key.description }) {
            writer.write(node)
            writer.write(terms)
        }
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 9)) {
            let name = try reader.text()
            groups[name] = try reader.state()
        }
        for _ in 0..<(try reader.count(ofBytes: 9)) {
            let node: NodeIdentity = try reader.state()
            nodes[node] = try reader.state()
        }
    }
}

extension AnnouncedTerms: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(terms)
        for runs in [runsWithoutTiming, runsWithoutGrace, runsWithoutMaxDuration] { writer.write(runs) }
    }
    init(from reader: inout BinaryReader) throws(CorruptData) {
        terms = try reader.state()
        runsWithoutTiming = try reader.integer(in: 0...Self.lastingRuns)
        runsWithoutGrace = try reader.integer(in: 0...Self.lastingRuns)
        runsWithoutMaxDuration = try reader.integer(in: 0...Self.lastingRuns)
    }
}

extension BinaryReader {
    /// What `BinaryWriter.write(times:)` wrote.
    mutating func times(atMost limit: Int, in range: ClosedRange<Int64>) throws(CorruptData) -> [Int64] {
        var times: [Int64] = []
        for _ in 0..<(try integer(UInt8.self, in: 0...UInt8(limit))) { times.append(try integer(in: range)) }
        return times
    }
}

extension BinaryWriter {
    /// - Precondition: There are at most 255.
    mutating func write(times: [Int64]) {
        write(UInt8(times.count))
        for time in times { write(time) }
    }
}
