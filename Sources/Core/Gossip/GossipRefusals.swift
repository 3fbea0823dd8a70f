/// Why messages, or parts of them, were refused, and how often.
package struct GossipRefusals: Hashable, Sendable {
    package enum Reason: String, Error, Hashable, Sendable, CaseIterable {
        /// The bytes are no message of this version.
        case malformed
        /// The message has more bytes or entries than an agent sends.
        case tooLong = "too-long"
        case otherCluster = "other-cluster"
        /// The agent received its own message, or another node gave the address of this one.
        case ownAddress = "own-address"
        /// A generation later than the present time, or a version that no node can have reached.
        case future
        /// The agent knows as many nodes as it may.
        case nodeLimit = "node-limit"
    }
    private var counts = [UInt64](repeating: 0, count: Reason.allCases.count)
    package init() {}

    package mutating func count(_ reason: Reason) {
        guard let index = Reason.allCases.firstIndex(of: reason) else { return }
        counts[index] &+= 1
    }
    package subscript(reason: Reason) -> UInt64 {
        Reason.allCases.firstIndex(of: reason).map { counts[$0] } ?? 0
    }
}
