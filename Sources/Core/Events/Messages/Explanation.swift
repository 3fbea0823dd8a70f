import PhiAccrual

/// Sentences that explain events to people.
package enum Explanation {
    static func of(_ transition: Transition) -> String {
        let sentences = ofJob(transition) ?? ofNode(transition)
        guard let carrier = transition.evidence.carrier else { return sentences }
        return "\(sentences) Nothing else arrives through the \(carrier) either."
    }

    private static func ofNode(_ transition: Transition) -> String {
        let evidence = transition.evidence
        let silence = formatted(evidence.silence)
        switch transition.to {
        case _ where evidence.cause == .restored:
            return "State restored after the detector's restart; the node's first event at this level."
        case .new: return "Node expected; no heartbeat received yet."
        case .learning where transition.from == .left, .trusted where transition.from == .left:
            return "The node sends heartbeats again after its goodbye."
        case .learning where transition.from == .suspected:
            return "Heartbeat received after \(silence) of silence; too few heartbeats so far for a verdict."
        case .learning: return "First heartbeat received."
        case .trusted where transition.from == .suspected:
            return joined(recovery(evidence, silence), missing(evidence))
        case .trusted: return "Heartbeats arrive in order."
        case .left where evidence.cause == .proberStopped:
            return "The node's prober has stopped, and said goodbye for it."
        case .left: return "The node said goodbye."
        case .forgotten where evidence.cause == .displaced:
            return "Node removed to make room for a new one, because the detector has reached its limit of nodes. "
                + "No heartbeat arrived in the last \(silence)."
        case .forgotten where evidence.cause == .retention:
            return "Node removed at the end of its retention. No heartbeat arrived in the last \(silence)."
        // The reason may be a request, also for a live node. After a restart the silence starts at the restart.
        case .forgotten: return "Node removed. No heartbeat arrived in the last \(silence)."
        case .suspected where evidence.cause == .displaced:
            return "An earlier level suspects the node, and a new node needs its place. "
                + "No heartbeat arrived in the last \(silence)."
        case .suspected where evidence.cause == .failureReported:
            return joined("The node was reported as failed.", lastMessage(transition, silence))
        case .suspected where evidence.cause == .notBack:
            return joined(
                "The node is expected, but is not back \(silence) after its goodbye.", discarded(evidence))
        case .suspected where transition.from == .new && evidence.expected == nil:
            return joined("No heartbeat received within \(silence); the node was expected.", discarded(evidence))
        case .suspected where evidence.cause == .connectionClosed:
            return joined(closing(evidence), missing(evidence), discarded(evidence))
        case .suspected:
            return joined(
                overdue(evidence, silence), violation(evidence), discarded(evidence), missing(evidence),
                evidence.hold.map(held), evidence.peers.map(answers), evidence.peers.flatMap(confirmation),
                evidence.disconnected.map { "The node's connection closed \(formatted($0)) earlier." })
        }
    }

    package static func of(failure: String) -> String { "Reported failure: \(failure)." }

    private static func lastMessage(_ transition: Transition, _ silence: String) -> String {
        switch transition.from {
        case .new: "The node was never heard."
        case .left: "It said goodbye \(silence) ago."
        default: "Last heartbeat \(silence) ago."
        }
    }

    private static func recovery(_ evidence: Evidence, _ silence: String) -> String {
        if let inRow = evidence.inRow, inRow > 1 {
            return "\(counted(inRow, "consecutive heartbeat")) arrived in time."
        }
        return "Heartbeat received after \(silence) of silence."
    }

    private static func overdue(_ evidence: Evidence, _ silence: String) -> String {
        let start = "No \(evidence.discarded == nil ? "heartbeat" : "valid heartbeat") for \(silence)"
        guard let interval = evidence.expected else { return "\(start)." }
        return "\(start); it usually sends one every \(usual(interval))."
    }

    /// An estimated interval. It is rounded to two digits if that changes it by less than a percent, so 999 ms is a second.
    private static func usual(_ interval: Int64) -> String {
        let rounded = interval.roughly
        let text = formatted(abs(rounded - interval) < interval / 100 && interval < 60_000_000_000 ? rounded : interval)
        return text == "1 s" ? "second" : text
    }

    private static func discarded(_ evidence: Evidence) -> String? {
        evidence.discarded.map { discarded(Int($0.count), because: $0.outcome.name) }
    }

    /// - Parameter reason: The name of a `HeartbeatOutcome`. A later version may have others.
    package static func discarded(_ count: Int, because reason: String) -> String {
        let heartbeats = counted(count, "heartbeat")
        switch HeartbeatOutcome.allCases.first(where: { $0.name == reason }) {
        case .duplicate:
            return
                "Discarded since its last accepted heartbeat: \(heartbeats), with a sequence number that was received before."
        case .outOfOrder:
            return
                "Discarded since its last accepted heartbeat: \(heartbeats), with lower sequence numbers than that one."
        case .staleIncarnation:
            return "Discarded since its last accepted heartbeat: \(heartbeats), from an earlier run of the node."
        case .implausibleJump:
            return
                "Discarded since its last accepted heartbeat: \(heartbeats), with far higher sequence numbers than expected."
        case .keyNotValid:
            return "The detector refused \(heartbeats) of the node: its key has expired, or is not valid yet."
        case .keyNotAllowed: return "The detector refused \(heartbeats) of the node: its key may not publish for it."
        default: return "Discarded since its last accepted heartbeat: \(heartbeats) (\(reason))."
        }
    }

    private static func held(_ hold: HeldSilence) -> String {
        let time = formatted(hold.held)
        switch hold.reason {
        case .group: return "The suspicion was delayed by \(time), because many nodes of the group fell silent at once."
        case .all: return "The suspicion was delayed by \(time), because many nodes fell silent at once."
        case .carrier: return "The suspicion was delayed by \(time), because all nodes of its connection fell silent."
        case .undecided: return "The suspicion was delayed by \(time), until other nodes were heard."
        }
    }

    private static func answers(_ peers: PeerEvidence) -> String {
        guard peers.answered > 0 else { return "No other agent answered." }
        return
            "\(counted(peers.answered, "other agent")) had no newer heartbeat; \(peers.later) received the last one later than this agent."
    }

    private static func confirmation(_ peers: PeerEvidence) -> String? {
        guard peers.required > 0 else { return nil }
        let time = formatted(peers.delay)
        return peers.agreed >= peers.required
            ? "Confirmed by \(counted(peers.agreed, "agent")) after \(time)."
            : "Not confirmed within \(time): \(peers.agreed) of the required \(peers.required) agreed."
    }

    private static func closing(_ evidence: Evidence) -> String {
        let grace = formatted(evidence.disconnected ?? 0)
        return "The node's connection closed without a goodbye, and no heartbeat arrived within \(grace)."
    }

    /// What is unusual about the timeout that was exceeded; nil if nothing is. The policy is in other fields of the event.
    private static func violation(_ evidence: Evidence) -> String? {
        guard let timeout = evidence.timeout.map(formatted) else {
            if evidence.cause == .timeout {
                return "The node announces no interval, and too few of its heartbeats arrived to estimate one."
            }
            // Such a deadline was set for an expected node, or for one that was restored without learned state.
            return "That is as long as Phi waits for a node whose timeout it has not learned yet."
        }
        switch evidence.timeoutBasis {
        case .maximum: return "Its timeout of \(timeout) is the longest that its policy allows."
        case .start: return "The node announces no interval, and had \(timeout) for its start."
        case .shortfall:
            return "The node delivers less than a quarter of the heartbeats that it announces, "
                + "so its timeout stays at \(timeout)."
        case .rule, .minimum, .regularStall, .batches:
            return timeout == formatted(evidence.silence) ? nil : "Its timeout is \(timeout)."
        }
    }

    private static func missing(_ evidence: Evidence) -> String? {
        evidence.missing == 0
            ? nil : "Lost since the node started: \(counted(Int(evidence.missing), "heartbeat"))."
    }

    static func of(_ hold: HoldChange) -> String {
        let scope = hold.group.map { "group \($0)" } ?? "all groups"
        let held = formatted((hold.at - hold.began).nanoseconds)
        if let carrier = hold.carrier { return ofHold(of: carrier, hold.phase, in: scope, after: held) }
        switch hold.phase {
        case .begins where hold.closed > 0:
            return "Mass silence: \(counted(hold.closed, "connection")) closed in \(scope). "
                + "The network works; suspicions are held only while the nodes may reconnect."
        case .begins:
            return "Mass silence: \(hold.overdue) of \(counted(hold.overdue + hold.heard, "sampled node")) in \(scope) "
                + "fell silent at once. The network is the likely cause; suspicions are held."
        case .released:
            return "Hold released after \(held): \(hold.heard) of \(counted(hold.overdue, "silent node")) in \(scope) "
                + "are heard again. This time does not count as silence."
        case .expired:
            return "Hold expired after \(held): only \(hold.heard) of \(counted(hold.overdue, "silent node")) "
                + "in \(scope) are heard again. The other nodes are suspected."
        case .omitted where 2 * hold.restarted >= hold.overdue:
            return "Mass silence: \(hold.overdue) of \(counted(hold.overdue + hold.heard, "sampled node")) in \(scope) "
                + "fell silent at once. Their last mass silence ended with restarts, so they are suspected."
        case .omitted:
            return "Mass silence: \(hold.overdue) of \(counted(hold.overdue + hold.heard, "sampled node")) in \(scope) "
                + "fell silent at once. Most of them have sent too few heartbeats for a hold, so they are suspected."
        }
    }

    private static func ofHold(of carrier: Carrier, _ phase: HoldChange.Phase, in scope: String, after time: String)
        -> String
    {
        switch phase {
        case .begins, .omitted:
            "Nothing arrives through the \(carrier). The suspicions of its nodes in \(scope) are held."
        case .released:
            "Hold released after \(time): the \(carrier) is no longer silent. "
                + "For its nodes in \(scope), this time does not count as silence."
        case .expired:
            "Hold expired after \(time): nothing arrives through the \(carrier). Its nodes in \(scope) are suspected."
        }
    }

    static let ofLateClosing = "The node was suspected for its silence, and now its connection has closed."
    static let ofLateFailure = "The node was suspected already, and now a failure was reported."
    static let ofHeardAgain =
        "The node is heard again. It stays suspected until enough heartbeats have arrived in time."

    static func ofSilentAgain(after silence: Int64) -> String {
        "The suspected node was heard again, and now it is missing again. Last heartbeat \(formatted(silence)) ago."
    }

    static func of(_ notice: Notice, level: String?) -> String {
        let node = notice.node.map { "\($0)" } ?? "the node with key \(notice.key)"
        let policy = notice.effectivePolicy.map { "\($0.policy)" } ?? "-"
        let level = level ?? "-"
        switch notice.code {
        case .unnamed:
            return "Heartbeats with key \(notice.key) arrive, but the node has not announced its name yet. "
                + "The node is watched; its events are published once its name is known."
        case .restarted:
            guard let restart = notice.restart else { return "\(node) was started again." }
            return "\(node) was started again after \(formatted(restart.silence)) of silence."
        case .duplicateNode:
            guard let shared = notice.sharedName else {
                return "Several senders send heartbeats as \(node). Give each sender its own name."
            }
            let percentage = Int((100 * shared.discardedShare).rounded())
            return "About \(shared.senders) senders send heartbeats as \(node), and "
                + "\(percentage) % of the heartbeats are discarded. "
                + "Give each sender its own name."
        case .nameCollision:
            return
                "Another node's name has the same key as \(node). Its heartbeats count as those of \(node): rename the other node."
        case .budgetInfeasible:
            return joined(
                "The budget \(policy) of level \(level) cannot be met for \(group(notice)).", shortfall(notice))
        case .budgetFeasible:
            return "The budget \(policy) of level \(level) can be met again for \(group(notice))."
        case .flapping:
            return "\(node) is flapping: it was suspected too often. It is trusted again only after a quiet period."
        case .paused:
            guard let pause = notice.pause else { return "Paused: \(node) is not suspected." }
            let duration = formatted(max(0, (pause.until - notice.at).nanoseconds))
            return joined("Paused: \(node) is not suspected for \(duration).", reason(notice))
        case .resumed: return joined("The pause of \(node) ended.", presence(notice), reason(notice))
        case .runSucceeded: return ofFirstSuccess
        case .connectionClosed: return ofLateClosing
        case .failureReported: return ofLateFailure
        case .heardAgain: return ofHeardAgain
        case .silentAgain: return ofSilentAgain(after: notice.silence ?? 0)
        case .intervalChanged, .scheduleAdvised: return notice.finding.map { of($0, about: node) } ?? ""
        }
    }

    /// Whether a node is back after its planned absence.
    private static func presence(_ notice: Notice) -> String {
        guard let silence = notice.silence else { return "It was never heard." }
        return silence < 1_000_000 ? "It is heard again." : "Its last heartbeat was \(formatted(silence)) ago."
    }

    private static func shortfall(_ notice: Notice) -> String? {
        guard let shortfall = notice.shortfall else { return nil }
        let heartbeatsPerMistake = Int64(saturating: (1 / shortfall.mistakesPerHeartbeat).rounded())
        let likely = "One false suspicion in \(counted(heartbeatsPerMistake, "heartbeat")) is likely."
        guard let needed = shortfall.possibleWithin else {
            return
                "\(likely) Silences of more than 129 intervals are too frequent: allow more false suspicions."
        }
        // Rounded up, and in the notation of policies, so that it can be used as it is.
        let unit = needed < 10_000_000_000 ? 1e7 : 1e9  // ns
        let bound = TimeoutBound.time(Int64(saturating: (Double(needed) / unit).rounded(.up) * unit))
        return "\(likely) The budget can be met with within=\(bound)."
    }

    private static func group(_ notice: Notice) -> String {
        notice.node.map { "group \($0.group)" } ?? "nodes whose names are not known"
    }

    private static func reason(_ notice: Notice) -> String? {
        notice.pause.flatMap { $0.reason.isEmpty ? nil : "Reason: \($0.reason)" }
    }

    private static func joined(_ sentences: String?...) -> String {
        sentences.compactMap(\.self).joined(separator: " ")
    }

    package static func formatted(_ nanoseconds: Int64) -> String { nanoseconds.seconds.formattedDuration }
}
