import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiZeroMQ

/// A thread of this process that hears nodes for a detector, such as a prober, and sends heartbeats for them.
package struct LocalSource: Sendable {
    /// The context of its socket. The detector uses the same.
    package var context: Context
    /// An `inproc://` endpoint that it binds.
    package var endpoint: Endpoint
    package var progress: SourceProgress
    /// Nil unless the thread is an agent of a cluster.
    package var agent: AgentLink?

    package init(context: Context, endpoint: Endpoint, progress: SourceProgress, agent: AgentLink? = nil) {
        self.agent = agent
        (self.context, self.endpoint, self.progress) = (context, endpoint, progress)
    }
}

/// What an agent of a cluster and its detector exchange besides heartbeats.
package struct AgentLink: Sendable {
    package enum Report: Sendable {
        case answer(PeerAnswer)
        /// Another agent has the name of this one.
        case duplicate(NodeIdentity)
        case status(GossipStatus)
        /// A member that the agent has not heard since it learned of it.
        case expected(NodeAnnouncement)
        case expectedNoLonger(NodeIdentity)
    }
    /// From the agent to the detector.
    package let reports: Mailbox<Report>
    /// Where other agents connect. The detector's limits on connections and memory cover it.
    package let bound: [Endpoint]
    package let delivered = DeliveredBytes()
    /// From the detector to the agent: peers filled the memory of its socket.
    package let resets: Mailbox<Void>
    /// From the detector to the agent: the nodes that it has forgotten.
    package let forgotten: Mailbox<NodeKey>
    /// The members of the agent's last run. The detector expects them until the agent says otherwise.
    package let restored: [NodeIdentity]
    /// The name of the gossip cluster.
    package let cluster: String
    /// The agent itself.
    package let node: NodeIdentity

    package init(cluster: String, node: NodeIdentity, bound: [Endpoint], restored: [NodeIdentity] = [])
        throws(ZeroMQError)
    {
        self.cluster = cluster
        self.node = node
        (self.restored, forgotten) = (restored, try Mailbox())
        (self.bound, reports, resets) = (bound, try Mailbox(), try Mailbox())
    }
}
