/// The verdicts on a node before a step, with the evidence at that instant. After the step, it reports what has changed.
///
/// The evidence is taken first, because a heartbeat ends the silence and changes the model.
struct VerdictChange {
    let slot: Int
    var now: Instant
    var before: NodeState
    var evidence: Evidence

    @inline(never) init(of slot: Int, in nodes: borrowing NodeTable, clocks: borrowing SilenceClocks, at now: Instant) {
        let node = nodes[slot]
        self.slot = slot
        self.now = now
        before = node.state
        let lastHeard = clocks.lastHeard(slot, in: nodes)
        evidence = Evidence(
            phi: nodes.models.phi(slot, after: node.silence(at: now.nanoseconds)),
            silence: max(0, (now - lastHeard).nanoseconds), expected: nodes[slot].expectedGap, missing: 0,
            ownLate: 0, samples: 0, disconnected: nodes.disconnectedAt(slot).map { max(0, (now - $0).nanoseconds) },
            discarded: nodes.coldStates[slot].senders.others.discarded)
        nodes.addJob(slot, to: &evidence, lastHeard: lastHeard, at: now)
    }

    /// Emits a transition for each level whose verdict has changed.
    /// - Parameter verdict: The new verdict of all levels; nil for those in the node's record.
    @inline(never) func emit(
        to verdict: Verdict? = nil, in nodes: inout NodeTable, clocks: SilenceClocks, into events: inout [Event]
    ) {
        for level in 0..<nodes.levelCount {
            let after = verdict ?? nodes[slot].state.verdict(atLevel: level)
            emit(level, from: before.verdict(atLevel: level), to: after, in: &nodes, clocks: clocks, into: &events)
        }
    }

    func emit(
        _ level: Int, from: Verdict, to: Verdict, in nodes: inout NodeTable, clocks: SilenceClocks,
        into events: inout [Event]
    ) {
        guard from != to, to != .new else { return }
        guard let identity = nodes.coldStates[slot].identity else {
            return nodes.emitOnce(.unnamed, slot, at: now, into: &events)
        }
        let node = nodes[slot]
        var evidence = evidence
        evidence.missing = node.missing
        evidence.senderLate = node.senderLate
        evidence.samples = nodes.models.history(slot).samples
        evidence.timeout = nodes.timeout(slot, level)
        evidence.thresholdPhi = nodes.thresholdPhi(slot, level)
        evidence.timeoutBasis = nodes.basis(slot, level)
        evidence.provisionalBudget = nodes.provisionalBudget(slot, level)
        if to == .suspected {
            let silence = clocks[slot]
            evidence.cause = evidence.cause ?? nodes.coldStates[slot].suspicions.cause(atLevel: level)
            if evidence.cause == .timeout {
                evidence.graceLeft = ClosingEvidence.graceLeft(slot, in: nodes, clocks: clocks, at: now)?.nanoseconds
            }
            if silence.heldSilence?.delays(level: level) == true { evidence.hold = silence.heldSilence }
            if evidence.cause != .restored, nodes.carriers.number(of: slot) != nil {
                evidence.carrier = nodes.silences(clocks).carrier(cuttingOff: slot, at: now)?.carrier
            }
            evidence.peers = silence.peers.evidence(
                timeout: nodes.timeout(slot, 0), required: nodes.rules(slot).confirmations)
        }
        var transition = Transition(
            node: identity, incarnation: node.incarnation, life: nodes.coldStates[slot].life, level: level,
            effectivePolicy: nodes.decisivePolicy(slot, level), from: from, to: to, at: now, evidence: evidence)
        nodes.addJob(slot, to: &transition)
        events.append(.transition(transition))
    }
}

extension NodeTable {
    mutating func emitChanges(
        _ slot: Int, since before: NodeState, clocks: SilenceClocks, at now: Instant, ownLate: Duration = .zero,
        into events: inout [Event]
    ) {
        guard self[slot].state != before else { return }
        var change = VerdictChange(of: slot, in: self, clocks: clocks, at: now)
        change.before = before
        change.evidence.ownLate = ownLate.nanoseconds
        change.emit(in: &self, clocks: clocks, into: &events)
    }
}
