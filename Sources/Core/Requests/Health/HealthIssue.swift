import PhiAccrual
import PhiEvents

/// Something that is wrong with a detector itself, or with what it needs to judge its nodes.
///
/// Whoever finds an issue only names its kind, and words it. `HealthRule` says for each kind how people are told: by advice, by a
/// `Problem`, by an incident, or in several of these ways.
package struct HealthIssue: Hashable, Sendable {
    /// Advice is listed in this order.
    package enum Kind: CaseIterable, Sendable {
        // The detector cannot judge.
        case overload, stalled, source, restartLoop, hold, holdLoop, repeatedHolds, undecided
        // Its state.
        case stateStore, lostState, movedJobs, unknownRuns
        // Its limits.
        case refusingLimit, nodesLimit, newNodesLimit, connectionsLimit
        // Its cluster, or its gossip.
        case cluster, alone, cutOff, missingMember, impairedMember, missingEtcdMember, unclaimedLead, gossip
        // Who gets in.
        case address, refusedSender, sharedName, roles, expiringKey, lockout, refusal, expiry
        // Its configuration, and its receivers.
        case reload, receiver, dns
        // Advice.
        case changedFile, replaceableGroup, malformedHeartbeats, goneReceivers, refusedSuccessor
        case oldAddress, unnamedURLs
    }
    /// What tells two incidents apart.
    package struct Topic: Hashable, Sendable {
        package let kind: Kind
        /// The group or the source that it is about; nil if it is about all, or if its kind has neither.
        package let detail: String?

        package init(_ kind: Kind, about detail: String? = nil) {
            self.kind = kind
            self.detail = detail
        }
    }

    package let topic: Topic
    /// Without a full stop.
    package let sentence: String
    /// The instants that the sentence names.
    package let times: [Timestamp]
    /// Nil unless it is about one node.
    package let node: NodeIdentity?

    package init(
        _ kind: Kind, about detail: String? = nil, _ sentence: String, times: [Timestamp] = [],
        node: NodeIdentity? = nil
    ) {
        topic = Topic(kind, about: detail)
        self.sentence = sentence
        self.times = times
        self.node = node
    }

    package var kind: Kind { topic.kind }

    /// The sentence as the beginning of a text.
    package var summary: String { sentence.prefix(1).uppercased() + sentence.dropFirst() }
}

extension [HealthIssue] {
    /// Adds an issue if there is a sentence.
    package mutating func add(_ kind: HealthIssue.Kind, _ sentence: String?) {
        if let sentence { append(HealthIssue(kind, sentence)) }
    }

    /// Those that need a person, under their released names.
    package var problems: [Problem] {
        compactMap { issue in issue.kind.rule.problem.map { Problem($0, issue.sentence, about: issue.node) } }
    }

    /// The sentences that `phi status` lists although they may be intended.
    package var advice: [String] { sorted { $0.advice != nil }.map(\.sentence) }

    /// The advice about nodes whose death could go unnoticed.
    package var doubts: [HealthIssue] { sorted { $0.advice == .doubt } }

    private func sorted(keeping isKept: (HealthRule) -> Bool) -> [HealthIssue] {
        HealthIssue.Kind.allCases.filter { isKept($0.rule) }.flatMap { kind in filter { $0.kind == kind } }
    }
}
