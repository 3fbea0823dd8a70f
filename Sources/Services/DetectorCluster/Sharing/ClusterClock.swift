import PhiAccrual
import PhiDetectorService
import PhiEvents

/// The time of day on which the detectors of a cluster agree. Pure.
///
/// Pauses and jobs follow the time of day, so one wrong clock would end pauses and postpone deadlines for all. The cluster's time is
/// therefore that of a majority of the machines. Without a majority, the time that is in use goes on.
///
/// The detectors compare their clocks in rounds: after a start, after a step of a clock, and once an hour. Each one writes a reading,
/// and answers those of the others with a further one. An answer was read after the question was sent and before the answer arrived.
/// That bounds the other clock however slow etcd is, as in Cristian's algorithm.
///
/// All offsets are from this detector's monotonic clock, in nanoseconds.
struct ClusterClock: Sendable {
    struct Reading: Codable, Hashable, Sendable {
        var round: Int64
        /// The last revision that the detector knew.
        var after: Int64
        /// The clock of its machine, and the time that it uses once it has compared clocks, in Unix nanoseconds.
        var machine: Int64
        var agreed: Int64?
    }

    private struct Answer {
        let machine: ClosedRange<Int64>
        let agreed: ClosedRange<Int64>?
    }

    /// Clocks that differ by less agree.
    private static let tolerance: Int64 = 1_000_000_000
    private static let timeToAnswer = Duration.seconds(3)

    private(set) var offset: Int64
    /// Whether it has compared its clock in this run. Until then, it uses that of its machine.
    private(set) var isSettled = false
    /// Whether the others need a new reading.
    private(set) var owesReading = true
    private var machineOffset: Int64
    private var followsMachine = true
    private var round: Int64 = 0
    private var askedAt: Instant?
    /// The revision of this round's question, and when the watch brought it.
    private var question: (revision: Int64, at: Instant)?
    /// The last question of another detector.
    private var revisionToAnswer: Int64 = 0
    private var rounds: [String: Int64] = [:]
    private var answers: [String: Answer] = [:]
    private var hasJumped = false

    init(machineOffset: Int64) {
        self.machineOffset = machineOffset
        offset = machineOffset
    }

    func time(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(offset))
    }

    /// Whether the time has jumped since the last call.
    mutating func dequeueJump() -> Bool { exchange(&hasJumped, with: false) }

    func problem(of name: String) -> String? {
        let lead = machineOffset.subtractingSaturated(offset)
        guard lead.magnitude > 2 * Self.tolerance else { return nil }
        return
            "the clock of \(name) is \(abs(lead.seconds).rounded().formattedDuration) \(lead > 0 ? "ahead of" : "behind") "
            + "the time that its cluster keeps: synchronise the clocks of all detectors"
    }

    mutating func note(machineOffset new: Int64) {
        if new.subtractingSaturated(exchange(&machineOffset, with: new)).magnitude > AgreedClock.maxSlew {
            followsMachine = !isSettled
            begin(round.addingSaturated(1))
        }
        if followsMachine { move(to: new) }
    }

    mutating func noteNewCopy(_ view: ClusterView) {
        rounds = view.reports.mapValues(\.clock.round)
        revisionToAnswer = 0
        begin(rounds.values.reduce(round, max).addingSaturated(1))
    }

    private mutating func begin(_ round: Int64) {
        self.round = round
        askedAt = nil
        question = nil
        answers = [:]
        owesReading = true
    }

    mutating func reading(after revision: Int64, at now: Instant) -> Reading {
        askedAt = askedAt ?? now
        return Reading(
            round: round, after: revision, machine: now.nanoseconds.addingSaturated(machineOffset),
            agreed: isSettled ? time(of: now).unixNanoseconds : nil)
    }

    /// - Parameter reading: Nil if the detector has gone.
    mutating func receive(_ reading: Reading?, of name: String, isOwn: Bool, in revision: Int64, at now: Instant) {
        guard let reading else { return rounds[name] = nil }
        guard !isOwn else {
            guard reading.round == round, askedAt != nil else { return }
            question = question ?? (revision, now)
            return owesReading = reading.after < revisionToAnswer
        }
        if reading.round > round { begin(reading.round) }
        if rounds.updateValue(reading.round, forKey: name) != reading.round {
            revisionToAnswer = revision
            owesReading = true
        }
        guard let askedAt, let question, reading.after >= question.revision, answers[name] == nil else { return }
        func offsets(_ time: Int64) -> ClosedRange<Int64> {
            time.subtractingSaturated(now.nanoseconds)...time.subtractingSaturated(min(now, askedAt).nanoseconds)
        }
        answers[name] = Answer(machine: offsets(reading.machine), agreed: reading.agreed.map(offsets))
    }

    /// Draws the conclusion from the answers so far.
    mutating func advance(in view: ClusterView, as name: String, to now: Instant) {
        guard let question else { return }
        let own = machineOffset...machineOffset
        let clocks = [own] + answers.sorted { $0.key < $1.key }.map(\.value.machine)
        let voters = Set(view.members.keys).union(view.detectors.keys).count
        let majority = clocks.first { clock in 2 * clocks.count { Self.agree($0, clock) } > voters }
        let isComplete = clocks.count >= view.detectors.count
        guard majority != nil || isComplete || now - question.at >= Self.timeToAnswer else { return }

        // A newcomer takes the time that is in use. Of two that have begun together, the first by name wins.
        let inUse = answers.filter { $1.agreed != nil && (!isSettled || $0 < name) }.min { $0.key < $1.key }?.value
            .agreed
        let target = majority ?? inUse ?? offset...offset
        followsMachine = Self.agree(own, target)
        if followsMachine {
            move(to: machineOffset)
        } else if !Self.agree(offset...offset, target) {
            move(to: target.lowerBound / 2 + target.upperBound / 2)
        }
        isSettled = true
        let isDisputed = majority == nil && clocks.contains { !Self.agree($0, own) }
        if now - question.at >= .seconds(isDisputed ? 60 : 3600) { begin(round.addingSaturated(1)) }
    }

    private mutating func move(to new: Int64) {
        if new.subtractingSaturated(exchange(&offset, with: new)).magnitude > Self.tolerance { hasJumped = true }
    }

    private static func agree(_ one: ClosedRange<Int64>, _ other: ClosedRange<Int64>) -> Bool {
        max(one.lowerBound, other.lowerBound).subtractingSaturated(min(one.upperBound, other.upperBound)) <= tolerance
    }
}
