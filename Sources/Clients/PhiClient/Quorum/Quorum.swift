import PhiAccrual
import PhiEvents
import PhiZeroMQ

/// One of several detectors that watch the same nodes.
public struct VantagePoint: Hashable, Sendable {
    /// Where it publishes events. This address names it in votes.
    public var events: Endpoint
    /// Where it answers requests.
    public var control: Endpoint

    /// - Parameter control: By default the port after that of `events`, with the same keys.
    /// - Throws: If `events` has no port to derive that from.
    public init(events: Endpoint, control: Endpoint? = nil) throws(InvalidQuorum) {
        (self.events, self.control) = (events, control ?? events)
        guard control == nil else { return }
        guard let port = events.port, port < .max, let colon = events.address.lastIndex(of: ":") else {
            throw InvalidQuorum(
                description: "cannot derive the control endpoint from \(events): name one for each detector")
        }
        self.control.address = "\(events.address[...colon])\(port + 1)"
    }
}

/// Detectors, and how many of them must agree on a verdict.
public struct Quorum: Sendable {
    /// In the order in which events list their votes.
    public let detectors: [VantagePoint]
    /// Number of votes that a verdict needs.
    public let required: Int
    /// After this time without enough votes on a node, a notice `undecided` says so. Nil: never.
    public var undecidedAfter: Duration? = .seconds(60)
    /// Whether a suspicion that followed a closed connection counts only once the node's timeout has passed, too.
    public var requiresTimeout = false
    /// Whether a trusted node that a quorum has lost is published as forgotten, and not left undecided. Incidents then expect it back.
    package var forgetsLostNodes = false

    /// - Parameter required: From 1 to the number of detectors; by default a majority.
    /// - Throws: If it is not in that range, or if an endpoint occurs twice.
    public init(_ required: Int? = nil, of detectors: [VantagePoint]) throws(InvalidQuorum) {
        (self.detectors, self.required) = (detectors, required ?? detectors.count / 2 + 1)
        guard self.required >= 1, self.required <= detectors.count else {
            throw InvalidQuorum(
                description:
                    "the quorum must be from 1 to the number of detectors (\(detectors.count)), found \(self.required)")
        }
        for endpoints in [detectors.map(\.events), detectors.map(\.control)] {
            var seen: Set<String> = []
            guard
                let twice = endpoints.first(where: {
                    !seen.insert($0.address.replacing("//localhost:", with: "//127.0.0.1:")).inserted
                })
            else { continue }
            throw InvalidQuorum(description: "\(twice) is named twice: each detector has one vote, so name it once")
        }
    }

    /// Why these detectors are too few for this quorum; nil if they are not.
    public var warning: String? {
        guard detectors.count < 2 * required - 1 else { return nil }
        return
            "with a quorum of \(required) of \(detectors.count), the loss of \(counted(detectors.count - required + 1, "detector")) "
            + "leaves every suspicion undecided: use \(2 * required - 1) detectors"
    }
}

/// Detectors cannot vote together.
public struct InvalidQuorum: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is wrong, and what would be right.
    public let description: String
}

/// What each detector said when a quorum decided, or could not.
public struct Votes: Codable, Hashable, Sendable {
    /// Why a detector has no vote.
    public enum Absence: String, Codable, Sendable {
        /// Its beacons do not arrive, or its events are still being fetched.
        case silent
        /// It is recovering, overloaded, or stalled.
        case notListening = "not-listening"
        /// It holds the suspicions of the node's group.
        case hold
        /// It has fewer than three heartbeats of this start of the node.
        case noOpinion = "no-opinion"
        /// Its suspicion rests on a closed connection alone, which is not to count.
        case cause
    }
    /// What one detector says about one start of a node at one level. All but `detector` and `reason` are from its last transition.
    public struct Opinion: Codable, Hashable, Sendable {
        /// Its endpoint for events, or its name in a cluster on etcd.
        public var detector: String
        /// Nil if it has a vote.
        public var reason: Absence?
        /// Nil without an opinion.
        public var verdict: String?
        /// Counted by this detector, and not comparable with that of another.
        public var life: UInt32?
        /// Such as `timeout` or `connection-closed`.
        public var cause: String?
        /// Detectors may have different ones.
        public var policy: String?

        package init(
            detector: String, reason: Absence?, verdict: String?, life: UInt32? = nil, cause: String? = nil,
            policy: String? = nil
        ) {
            (self.detector, self.reason, self.verdict) = (detector, reason, verdict)
            (self.life, self.cause, self.policy) = (life, cause, policy)
        }
    }
    /// The level that was voted on.
    public var level: String
    /// Number of votes that a verdict needs.
    public var required: Int
    /// Votes for the verdict.
    public var agreeing: [Opinion] = []
    /// Votes for another one.
    public var against: [Opinion] = []
    /// Detectors without a vote.
    public var missing: [Opinion] = []

    private enum CodingKeys: String, CodingKey {
        case level, required, against, missing
        case agreeing = "for"
    }

    package init(level: String, required: Int) { (self.level, self.required) = (level, required) }

    package mutating func add(_ opinion: Opinion, agrees: Bool) {
        if opinion.reason != nil {
            missing.append(opinion)
        } else if agrees {
            agreeing.append(opinion)
        } else {
            against.append(opinion)
        }
    }

    package var sentence: String {
        let others = (against + missing).map { "\($0.detector): \($0.reason?.rawValue ?? $0.verdict ?? "")" }
        return "Votes: \(agreeing.count) of \(agreeing.count + others.count)"
            + (others.isEmpty ? "." : " (\(others.joined(separator: ", "))).")
    }
}

/// An event of the merged feed. Its epoch, sequence, and time are those of the reader.
public struct QuorumEvent: Sendable {
    /// A transition has the evidence of one detector that voted for it, and no `life`.
    public var message: EventMessage
    /// Nil for a notice about a detector.
    public var votes: Votes?

    /// That of the message, with the field `votes`.
    package var json: [UInt8] {
        var line = message.jsonLine
        line.begin("votes")
        line.add(encoded: (try? WireJSON.encode(votes)) ?? Array("null".utf8))
        return line.end()
    }
}

extension Votes.Opinion {
    /// Whether this is a suspicion that stands although the node said goodbye.
    package var outweighsGoodbye: Bool { cause.flatMap(Evidence.Cause.init)?.outweighsGoodbye == true }
}
