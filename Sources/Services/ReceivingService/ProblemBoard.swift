import PhiAccrual
import PhiPlatform
import PhiRequests
import Synchronization

/// Keeps the problems that show only in single moments, such as a refusal, for as long as they probably last. Any thread may use it.
package final class ProblemBoard: Sendable {
    /// Who is refused.
    package enum Sender: Hashable, Sendable {
        case node(NodeIdentity)
        /// The fingerprint of a key that was refused at a handshake, and its address.
        case key(String, at: String)
    }
    private struct Refusal {
        var text: String
        var node: NodeIdentity?
        let first: Instant
        var last: Instant
        var attempts = 1
        /// An operator has forgotten the node, whose sender goes on trying.
        var isDismissed = false
        let isAtHandshake: Bool
        /// The fingerprint of the valid key with which a name was refused.
        let holder: String?

        /// One run of a job reports twice, and one report tries for ten seconds.
        var isRepeated: Bool { attempts >= 3 && last - first >= .seconds(15) }

        /// A nightly job must still be listed in the morning. A sender that tried again and again, and then stopped, is gone.
        var end: Instant {
            let day = Duration.seconds(25 * 3600)
            // One report of a job tries for ten seconds.
            return last
                + (attempts < 3 || last - first < .seconds(15) && isAtHandshake
                    ? day : min(day, max(.seconds(60), (last - first) / (attempts - 1) * 3)))
        }
    }
    private struct State {
        var lasting: [HealthIssue.Kind: HealthIssue] = [:]
        var refusals: [Sender: Refusal] = [:]
        /// By address, the last refusal of an unknown key from an address that known nodes share with other programs.
        var neighbours: [String: (text: String, at: Instant)] = [:]
    }

    /// A refused sender tries again much sooner.
    private static let memoryOfNeighbours = Duration.seconds(30)

    private let state = Mutex(State())
    package let localUsers = LocalUsers()

    package init() {}

    /// - Parameter text: Nil when the problem is over.
    package func set(_ kind: HealthIssue.Kind, to text: String?) {
        state.withLock { $0.lasting[kind] = text.map { HealthIssue(kind, $0) } }
    }

    /// Only for the holder of a key that is or was listed, or for the address of such a holder. Strangers are no problem.
    /// - Parameter behind: The node that a key or an address stands for. Without a node, only repeated attempts are a problem.
    package func noteRefusal(
        of sender: Sender, holder: String? = nil, behind: NodeIdentity? = nil, at now: Instant,
        _ text: @autoclosure () -> String
    ) {
        let node: NodeIdentity? = if case .node(let identity) = sender { identity } else { behind }
        state.withLock { state in
            if let known = state.refusals[sender], known.end > now {
                // The frames of one report count once.
                guard now - known.last >= .milliseconds(500) else { return }
                state.refusals[sender]?.last = now
                state.refusals[sender]?.attempts += 1
                state.refusals[sender]?.node = node
                state.refusals[sender]?.text = text()
                return
            }
            if state.refusals.count >= Problem.maxOfKind,
                let oldest = state.refusals.min(by: { $0.value.end < $1.value.end })
            {
                // Mistyped names must not hide a later refusal, and a flood must not cost a text for each frame.
                guard oldest.value.end <= now || now - oldest.value.first >= .seconds(1) else { return }
                state.refusals[oldest.key] = nil
            }
            let isAtHandshake = if case .key = sender { true } else { false }
            state.refusals[sender] = Refusal(
                text: text(), node: node, first: now, last: now, isAtHandshake: isAtHandshake, holder: holder)
        }
    }

    /// That is no problem by itself, because the sender may be a stranger.
    func noteRefusedNeighbour(at address: String, _ text: String, now: Instant) {
        state.withLock { state in
            state.neighbours = state.neighbours.filter { now - $0.value.at < Self.memoryOfNeighbours }
            guard state.neighbours.count < Problem.maxOfKind || state.neighbours[address] != nil else { return }
            state.neighbours[address] = (text, now)
        }
    }

    func refusedNeighbours(at now: Instant) -> [(address: String, text: String)] {
        let recent = state.withLock { $0.neighbours }.filter { now - $0.value.at < Self.memoryOfNeighbours }
        return recent.sorted { $0.key < $1.key }.map { ($0.key, $0.value.text) }
    }

    package func noteAdmission(of node: NodeIdentity, holder: String) {
        localUsers.noteAdmission(of: .report(node))
        state.withLock { state in
            guard !state.refusals.isEmpty else { return }
            state.refusals = state.refusals.filter { _, refusal in
                let isCorrectedGroup =
                    refusal.node?.name == node.name && refusal.holder == holder && !refusal.isRepeated
                return refusal.node != node && !isCorrectedGroup
            }
        }
    }

    /// A key is listed again. Another key from the same address may be another program, so a known node must be admitted itself.
    func noteHandshake(of key: @autoclosure () -> String, from address: String) {
        state.withLock { state in
            guard !state.refusals.isEmpty else { return }
            let key = key()
            state.refusals = state.refusals.filter { sender, refusal in
                guard case .key(let refusedKey, let refusedAddress) = sender else { return true }
                let isReplaced =
                    refusedAddress == address && refusal.node == nil && InternetAddress(address)?.isLoopback == false
                return refusedKey != key && !isReplaced
            }
        }
    }

    func removeRefusals() {
        state.withLock { $0.refusals = [:] }
        _ = localUsers.forgetRefusals { _ in true }
    }

    /// - Returns: Whether there were any.
    package func forgetRefusals(of isChosen: (NodeIdentity?) -> Bool) -> Bool {
        let hadLocal = localUsers.forgetRefusals(of: isChosen)
        return state.withLock { state in
            let chosen = state.refusals.filter { isChosen($0.value.node) }
            for (sender, refusal) in chosen {
                if refusal.isRepeated {
                    state.refusals[sender]?.isDismissed = true
                } else {
                    state.refusals[sender] = nil
                }
            }
            return hadLocal || !chosen.isEmpty
        }
    }

    /// The nodes that keep trying, with the texts of their problems.
    package func repeatedRefusals(at now: Instant) -> [NodeIdentity: String] {
        let refusals = state.withLock { $0.refusals.values.filter { $0.end > now && !$0.isDismissed && $0.isRepeated } }
        return Dictionary(
            refusals.compactMap { refusal in refusal.node.map { ($0, refusal.text) } }, uniquingKeysWith: min)
    }

    package func present(at now: Instant) -> [HealthIssue] {
        let state = state.withLock { $0 }
        let refusals = state.refusals.values.filter {
            $0.end > now && !$0.isDismissed && ($0.node != nil || $0.isRepeated)
        }
        let refused = refusals.map { HealthIssue(.refusedSender, $0.text, node: $0.node) }
        return (state.lasting.values + refused + localUsers.issues(at: now)).sorted { $0.sentence < $1.sentence }
    }
}
