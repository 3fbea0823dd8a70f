import HeartbeatProtocol
import PhiAccrual
import Synchronization

/// Keeps the problems that show only in single moments, such as a refusal, for as long as they probably last. Any thread may use it.
package final class ProblemBoard: Sendable {
    /// Who is refused.
    package enum Sender: Hashable, Sendable {
        case node(NodeIdentity)
        case key(String)
        case address(String)
    }
    private struct Refusal {
        let problem: Problem
        let first: Instant
        var last: Instant
        var attempts = 1

        /// A nightly job must still be listed in the morning. A sender that tried again and again, and then stopped, is gone.
        var end: Instant {
            let day = Duration.seconds(25 * 3600)
            guard problem.node != nil else { return last + .seconds(60) }
            return last + (attempts < 3 ? day : min(day, max(.seconds(60), (last - first) / (attempts - 1) * 3)))
        }
    }
    private struct State {
        var lasting: [Problem.Kind: Problem] = [:]
        var refusals: [Sender: Refusal] = [:]
        /// A node that was admitted from each address.
        var nodes: [String: NodeIdentity] = [:]
    }
    private static let maxAddresses = 20_000

    private let state = Mutex(State())

    package init() {}

    /// - Parameter text: Nil when the problem is over.
    package func set(_ kind: Problem.Kind, to text: String?) {
        state.withLock { $0.lasting[kind] = text.map { Problem(kind, $0) } }
    }

    /// Only for the holder of a key that is or was listed, or for the address of such a holder. Strangers are no problem.
    package func noteRefusal(of sender: Sender, at now: Instant, _ text: @autoclosure () -> String) {
        state.withLock { state in
            if let known = state.refusals[sender], known.end > now {
                // The frames of one report count once.
                guard now - known.last >= .milliseconds(500) else { return }
                state.refusals[sender]?.last = now
                state.refusals[sender]?.attempts += 1
                return
            }
            if state.refusals.count >= Problem.maxOfKind,
                let oldest = state.refusals.min(by: { $0.value.end < $1.value.end })
            {
                guard oldest.value.end <= now else { return }
                state.refusals[oldest.key] = nil
            }
            let node: NodeIdentity? = if case .node(let identity) = sender { identity } else { nil }
            state.refusals[sender] = Refusal(
                problem: Problem(.refusedSender, text(), about: node), first: now, last: now)
        }
    }

    package func noteAdmission(of node: NodeIdentity, from address: String?) {
        state.withLock { state in
            if !state.refusals.isEmpty { state.refusals[.node(node)] = nil }
            guard let address, state.nodes[address] == nil, state.nodes.count < Self.maxAddresses else { return }
            state.nodes[address] = node
        }
    }

    func node(at address: String) -> NodeIdentity? { state.withLock { $0.nodes[address] } }

    func forgetRefusals() { state.withLock { $0.refusals = [:] } }

    package func present(at now: Instant) -> [Problem] {
        state.withLock { Array($0.lasting.values) + $0.refusals.values.filter { $0.end > now }.map(\.problem) }.sorted {
            $0.text < $1.text
        }
    }
}
