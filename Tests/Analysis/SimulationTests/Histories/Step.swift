import PhiAccrual

/// Something that happens to a detector in a generated history.
enum Step {
    case input(DetectorInput)
    /// The detector stops, and starts again with its state store.
    case restart(from: Instant, to: Instant)

    /// A new case of `DetectorInput` does not compile until it has a kind, and a new kind not until `HistoryGenerator` makes it.
    enum Kind: CaseIterable {
        case announcement, expectation, noExpectation, forgetting, absence
        case heartbeat, goodbye, failure, runStart, refusal, contender
        case closing, carrier, peerAnswer, commonCause
        case policies, rules
        /// New rules that differ only in these two. The step counts as `rules`.
        case recoveryAndHold
        case pause, resumption
        case advance, ignoredSilence, queued, timestampUncertainty, backlog, wallOffset, restart
    }

    /// Its kind, and the nodes that it names. A step that names no node concerns all nodes.
    var subject: (kind: Kind, nodes: [NodeKey]) {
        guard case .input(let input) = self else { return (.restart, []) }
        return switch input {
        case .announcement(_, let key, _): (.announcement, [key])
        case .expectation(_, let key, _, _): (.expectation, [key])
        case .noExpectation(let key, _): (.noExpectation, [key])
        case .absence(let key, _, _): (.absence, [key])
        case .forgetting(let key, _): (.forgetting, [key])
        case .heartbeats(let batch, _): (Self.kind(of: batch[0]), batch.map(\.key))
        case .sharedJob(_, let key, _): (.heartbeat, [key])
        case .ping(let ping, _): (Self.kind(of: ping), [ping.key])
        case .refusal(_, let key, _): (.refusal, [key])
        case .closing(let connection, _): (.closing, connection.nodes)
        case .carrier: (.carrier, [])
        case .peerAnswer(let answer, _): (.peerAnswer, [answer.node])
        case .commonCause(let keys, _): (.commonCause, keys)
        case .policies: (.policies, [])
        case .rules: (.rules, [])
        case .pause(let key, _, _, _, _): (.pause, [key])
        case .resumption(let key, _): (.resumption, [key])
        case .advance: (.advance, [])
        case .ignoredSilence: (.ignoredSilence, [])
        case .queued(let heartbeats, _): (.queued, heartbeats.nodes)
        case .timestampUncertainty: (.timestampUncertainty, [])
        case .backlog: (.backlog, [])
        case .wallOffset: (.wallOffset, [])
        }
    }

    private static func kind(of ping: JobPing) -> Kind {
        switch ping.report {
        case .started: .runStart
        case .succeeded: .heartbeat
        case .leaving: .goodbye
        case .failed: .failure
        }
    }

    private static func kind(of heartbeat: Heartbeat) -> Kind {
        switch heartbeat.report {
        case .alive: heartbeat.incarnation == 0 ? .contender : .heartbeat
        case .leaving: .goodbye
        case .failed: .failure
        }
    }
}
