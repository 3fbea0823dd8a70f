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
        /// The key, if it was refused at a handshake.
        let key: String?

        /// A nightly job must still be listed in the morning. A sender that tried again and again, and then stopped, is gone.
        var end: Instant {
            let day = Duration.seconds(25 * 3600)
            // One report of a job tries for ten seconds.
            return last
                + (attempts < 3 || last - first < .seconds(15) && key != nil
                    ? day : min(day, max(.seconds(60), (last - first) / (attempts - 1) * 3)))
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
    package func noteRefusal(of sender: Sender, key: String? = nil, at now: Instant, _ text: @autoclosure () -> String)
    {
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
                // Mistyped names must not hide a later refusal, and a flood must not cost a text for each frame.
                guard oldest.value.end <= now || now - oldest.value.first >= .seconds(1) else { return }
                state.refusals[oldest.key] = nil
            }
            let node: NodeIdentity? =
                switch sender {
                case .node(let identity): identity
                case .address(let address): state.nodes[address]
                case .key: nil
                }
            state.refusals[sender] = Refusal(
                problem: Problem(.refusedSender, text(), about: node), first: now, last: now, key: key)
        }
    }

    package func noteAdmission(of node: NodeIdentity, from address: String?) {
        state.withLock { state in
            if !state.refusals.isEmpty { state.refusals[.node(node)] = nil }
            guard let address, state.nodes[address] == nil, state.nodes.count < Self.maxAddresses else { return }
            state.nodes[address] = node
        }
    }

    /// The machine has joined again, or its key is listed again.
    func noteHandshake(of key: @autoclosure () -> String, from address: String) {
        state.withLock { state in
            guard !state.refusals.isEmpty else { return }
            let key = key()
            state.refusals = state.refusals.filter { $0.key != .address(address) && $0.value.key != key }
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
