import PhiAccrual
import PhiEvents

/// What one agent sends to another, without the name of the cluster.
package struct GossipMessage: Hashable, Sendable {
    /// The newest counter of a node that the sender knows. It is the digest and the news in one: a heartbeat has no other content.
    package struct Entry: Hashable, Sendable {
        package var key: NodeKey
        package var counter: HeartbeatCounter

        package init(key: NodeKey, counter: HeartbeatCounter) { (self.key, self.counter) = (key, counter) }
    }
    /// A node that the receiver did not know.
    package struct NewPeer: Hashable, Sendable {
        package var peer: GossipPeer
        package var counter: HeartbeatCounter

        package init(peer: GossipPeer, counter: HeartbeatCounter) { (self.peer, self.counter) = (peer, counter) }
    }
    /// The answer to a question about a node.
    package struct Silence: Hashable, Sendable {
        package var entry: Entry
        /// How long ago the sender received that counter.
        package var milliseconds: UInt32

        package init(entry: Entry, milliseconds: UInt32) { (self.entry, self.milliseconds) = (entry, milliseconds) }
    }
    package var sender: NodeKey
    /// Whether the receiver answers with what it has newer.
    package var wantsAnswer = false
    /// Whether the sender reads digests. An agent sends one only to a peer that does.
    package var readsDigests = false
    package var digest: GossipDigest?
    package var entries: [Entry] = []
    /// Nodes whose names the sender lacks.
    package var requests: [NodeKey] = []
    package var newPeers: [NewPeer] = []
    /// Nodes that the sender has not heard for unusually long.
    package var questions: [NodeKey] = []
    package var silences: [Silence] = []

    package init(sender: NodeKey) { self.sender = sender }

    package var isEmpty: Bool { digest == nil && hasNoLists }
    var hasNoLists: Bool {
        entries.isEmpty && requests.isEmpty && newPeers.isEmpty && questions.isEmpty && silences.isEmpty
    }
}
