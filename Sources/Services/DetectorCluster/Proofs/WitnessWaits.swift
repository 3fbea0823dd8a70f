import PhiAccrual

/// How long a suspicion waits for the witnesses of its `Inquiry`. Pure.
///
/// A witness has a second to answer. If a witness goes away after it has answered `heard`, its last heartbeat still counts for the
/// timeout. In that time, a load balancer turns to another detector.
struct WitnessWaits: Sendable {
    private struct Proof {
        let witness: String
        let lease: Int64?
        /// When the witness was last known to listen; nil while it does.
        var lostAt: Instant?
    }

    /// An answer takes two round trips to etcd. A witness that needs longer has probably died with the node.
    private static let timeToAnswer = Duration.seconds(1)
    /// A detector that has not stopped cleanly was gone about this long before its registration ended.
    private static let lease = Duration.seconds(5)

    /// By level, since when an answer is missing.
    private var askedAt: [NodeIdentity: [Instant?]] = [:]
    private var proofs: [NodeIdentity: Proof] = [:]

    /// Until when a suspicion of the node must wait. The instants may be past.
    /// - Parameter inquiries: One for each level, as in the result.
    mutating func ends(for node: NodeIdentity, _ inquiries: [Inquiry], in view: ClusterView, at now: Instant)
        -> [Instant?]
    {
        let asked = inquiries.map { $0.awaitsAnswer ? askedAt[node]?[$0.level] ?? now : nil }
        askedAt[node] = inquiries.contains(where: \.awaitsAnswer) ? asked : nil
        let open = inquiries.filter(\.canBeOverruled)
        if open.isEmpty {
            proofs[node] = nil
        } else if let witness = open.flatMap({ $0.names(answering: .heard) }).first {
            proofs[node] = Proof(witness: witness, lease: view.detectors[witness]?.lease)
        } else {
            proofs[node] = proofs[node].flatMap { Self.ifWitnessIsAway($0, in: view, at: now) }
        }
        return inquiries.map { inquiry in
            let ofAnswer = asked[inquiry.level].map { $0 + Self.timeToAnswer }
            guard inquiry.canBeOverruled, let lostAt = proofs[node]?.lostAt else { return ofAnswer }
            let recorded = view.nodes[node]?.record.value?.timeouts.dropFirst(inquiry.level).first ?? nil
            let ofProof = lostAt + Duration(secondsFromEtcd: inquiry.question?.timeout ?? recorded ?? 0)
            return max(ofProof, ofAnswer ?? ofProof)
        }
    }

    mutating func remove(_ node: NodeIdentity) {
        askedAt[node] = nil
        proofs[node] = nil
    }

    /// Nil if the witness still takes part, and so has withdrawn its answer itself.
    private static func ifWitnessIsAway(_ proof: Proof, in view: ClusterView, at now: Instant) -> Proof? {
        let registration = view.detectors[proof.witness]
        let isRegistered = registration?.lease == proof.lease
        if isRegistered, registration?.value?.isListening == true { return nil }
        let hasExpired = !isRegistered && view.stops[proof.witness] == nil
        var proof = proof
        proof.lostAt = proof.lostAt ?? (hasExpired ? now - lease : now)
        return proof
    }
}

extension NodeWaits {
    /// The levels at which a suspicion must still wait for a witness. The node is examined again when such a wait ends.
    mutating func levelsAwaitingWitnesses(
        of node: NodeIdentity, _ ballot: ClusterBallot, in view: ClusterView, at now: Instant
    ) -> [Int] {
        guard ballot.countsProofs, let start = ballot.record?.incarnation else {
            witnesses.remove(node)
            return []
        }
        let inquiries = ballot.levels.indices.map { Inquiry(among: ballot.voters, on: start, level: $0) }
        let ends = witnesses.ends(for: node, inquiries, in: view, at: now)
        return ends.indices.filter { level in
            guard let end = ends[level], now < end else { return false }
            due[node] = min(due[node] ?? end, end)
            nextSweep = min(nextSweep, end)
            return true
        }
    }
}
