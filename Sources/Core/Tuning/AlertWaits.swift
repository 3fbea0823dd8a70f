import PhiAccrual

/// Decides how long a suspicion must last until it alerts. Incidents, replays, and the forecasts of tuning all ask this type.
///
/// A short wait pages someone for each long garbage collection, and a long wait delays the news of each death. No fixed time suits
/// both a database that never stalls and workers that often do. But the nodes of a group run the same program, so one stall says
/// what to expect of them all. The rule is therefore:
///
/// > A node is down 10 s after its suspicion. But if a node of its group has come back by itself from a stall in the last 30 days,
/// > mere silence must last for a minute.
///
/// The rule needs only one stored time for each group. A wait that the configuration states is always exact.
package struct AlertWaits: Hashable, Sendable {
    /// The values of `incidents.after` for all nodes, for groups, and for single nodes.
    package var stated: [PolicyScope: Duration]

    /// The wait of a suspicion if nothing else is stated or learned.
    package static let usual = Duration.seconds(10)
    /// A longer silence is an outage, even if the node comes back from it.
    package static let longestStall = Duration.seconds(60)
    /// For how long one stall lengthens the waits of its group.
    package static let stallMemory = Duration.seconds(30 * 86_400)
    /// So many nodes that are down together are a failure domain, and their silence is no stall.
    package static let minNodesOfDomain = 3

    package init(stated: [PolicyScope: Duration] = [:]) { self.stated = stated }

    package func stated(for node: NodeIdentity) -> Duration? { stated[.node(node)] ?? stated(inGroup: node.group) }
    package func stated(inGroup group: String) -> Duration? { stated[.group(group)] ?? stated[.everyone] }

    /// - Parameter sinceStall: The time since a node of the same group last came back from a stall; nil if none ever did.
    package func wait(for node: NodeIdentity, _ grounds: SuspicionGrounds, sinceStall: Duration?) -> AlertWait {
        if let time = stated(for: node) { return AlertWait(time: time, reason: .stated) }
        let usual = AlertWait(time: Self.usual, reason: .usual)
        guard let sinceStall, sinceStall <= Self.stallMemory else { return usual }
        let restOfSilence = Duration.nanoseconds(grounds.longestExcusedSilence.subtractingSaturated(grounds.silence))
        return restOfSilence > usual.time ? AlertWait(time: restOfSilence, reason: .stalls) : usual
    }
}

/// The time from a suspicion to its alert.
package struct AlertWait: Hashable, Sendable {
    package enum Reason: String, Sendable {
        /// The setting `incidents.after`.
        case stated
        case usual = "default"
        /// The node is only silent, and nodes of its group come back from stalls.
        case stalls
    }
    package let time: Duration
    package let reason: Reason
}

/// What a suspicion rests on. All times are lengths of the node's silence, in nanoseconds.
package struct SuspicionGrounds: Hashable, Sendable {
    /// The silence when the suspicion began.
    package var silence: Int64
    /// The silence from which on more speaks against the node, such as its closed connection. It is `.max` while nothing does.
    private var silenceAtEvidence = Int64.max
    /// Whether the silence has a cause that says nothing about the node's group, such as a pause or a failed rack.
    package private(set) var hasKnownCause = false

    /// The grounds of a suspicion by timeout.
    package init(silence: Int64) { self.silence = silence }

    /// The grounds of a suspicion with any other cause, and of any suspicion of a job.
    package static let conclusive: SuspicionGrounds = {
        var grounds = SuspicionGrounds(silence: 0)
        grounds.noteEvidence(atSilence: 0)
        return grounds
    }()

    /// Up to this length, the silence may still be a stall.
    var longestExcusedSilence: Int64 { min(silenceAtEvidence, AlertWaits.longestStall.nanoseconds) }

    mutating func noteEvidence(atSilence silence: Int64) { silenceAtEvidence = min(silenceAtEvidence, silence) }
    mutating func noteKnownCause() { hasKnownCause = true }
}
