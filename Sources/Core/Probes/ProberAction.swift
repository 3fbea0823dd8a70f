import PhiAccrual
import PhiHeartbeatFormat

/// What `ProbedFleet` asks of the sockets, the resolver, and the log. Nodes are given by number.
package enum ProberAction: Sendable {
    /// Look a name up, and again whenever the answer expires.
    case follow(ProbeDiscovery.Query)
    case followNoLonger(ProbeDiscovery.Query)
    /// Look a name up now, although its answer is still valid.
    case refresh(ProbeDiscovery.Query)
    case begin(ProbeRequest)
    case cancel(ProbeTicket)
    /// The interval is in nanoseconds.
    case add(Int, NodeAnnouncement, interval: Int64)
    /// What goes before the node's next heartbeat or goodbye, and before each later one that announces the node.
    case describe(Int, FailureReason)
    case send(Int, Heartbeat.Report, sequence: UInt32, sent: Int64)
    case explain(Int, FailureReason)
    case remove(Int)
    case log(ProberNote)
}

/// One request to one address of a target.
package struct ProbeRequest: Sendable {
    package var ticket: ProbeTicket
    package var node: NodeKey
    package var probe: Probe
    /// As configured; empty for a program.
    package var host: String
    /// Where to connect; empty for a program.
    package var address: String
    /// Nil for the first request of a probe.
    package var redirect: HTTPRedirect?
}

/// What an operator should read in the log.
package enum ProberNote: Hashable, Sendable {
    /// A probe ended otherwise than the one before.
    case changed(NodeIdentity, ProbeOutcome)
    case unanswered(name: String, reason: String)
    case missing(name: String, reason: String)
    /// A name has had no answer for a minute, while other names had. Its old addresses are no longer used.
    case abandoned(name: String, reason: String)
    /// No name resolves any more, or that trouble has ended.
    case dnsOutage(isOver: Bool)
    /// DNS no longer lists a target, and it is no longer probed.
    case dropped(NodeIdentity, saidGoodbye: Bool)
    /// Another target has this name.
    case nameInUse(NodeIdentity)
    /// A name has targets beyond a limit, or whose hosts and ports are too long for names of nodes.
    case omitted(name: String, targets: Int, reason: String)
}
