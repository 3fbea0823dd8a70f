import EventLoop
import HeartbeatProtocol
import PhiAccrual
import ReceivingService

// What keeps peers from exhausting the detector.

extension DetectorLoop {
    /// What the loop keeps of a node, with a copy of the detector for `phi tune --what-if` (`docs/explanation/performance.md`).
    private static var bytesPerNode: Int { 2500 }

    /// Notes how many nodes there are, and heartbeats of new ones for which there was no room.
    mutating func noteLimits(at now: Instant) {
        limits.note(.nodes, used: detector.detector.nodeCount)
        // Places of forgotten nodes are used again, and not given back.
        mostNodes = max(mostNodes, detector.detector.nodeCount)
        limits.note(kept: mostNodes * Self.bytesPerNode + detector.recentBytes, by: .detector)
        let refused = detector.detector.heartbeatCounts[.tooManyNodes]
        limits.refused(Int(refused - notedRefusals), by: .nodes, at: now)
        notedRefusals = refused
    }

    /// Whether the sender of the present message may publish for a node.
    /// - Parameter announced: The name in the message, if the announcement has changed.
    @inline(__always) mutating func isAuthorized(for node: NodeKey, announced name: NodeIdentity?) -> Bool {
        guard let peer = Peer(of: message) else { return true }  // the prober or the agent of this process
        if name == nil, publishers?.hasAdmitted(peer, for: node) == true { return true }
        let (known, address) = (detector.detector.identity(of: node), message.property("Peer-Address"))
        let name = name ?? known ?? announced.last { $0.key == node }?.identity
        if publishers?.admits(peer, for: node, known: known, announced: name, address: address) == true { return true }
        if known != nil { refused.add(node, publishers?.hasLapsed(peer) == true ? .keyNotValid : .keyNotAllowed) }
        return false
    }

    /// Removes heartbeats of new nodes from the batch if there are too many of them.
    mutating func refuseNewNodes(at now: Instant) {
        var admitted: Set<NodeKey> = []
        var kept: [Heartbeat] = []
        var gate = NewNodeGate(nil, at: now)
        swap(&gate, &newNodes)  // it asks for connections, which are the loop's as well
        for (heartbeat, source) in zip(heartbeats, sources) {
            let key = heartbeat.key
            if heartbeat.isLeaving || detector.detector.knows(key) || admitted.contains(key) {
                kept.append(heartbeat)
            } else if gate.admits(from: source, at: now, isRelay: { isRelay(source) }) {
                admitted.insert(key)
                kept.append(heartbeat)
            }
        }
        swap(&gate, &newNodes)
        limits.refused(heartbeats.count - kept.count, by: .newNodes, at: now)
        heartbeats = kept
        announced.removeAll { !admitted.contains($0.key) && !detector.detector.knows($0.key) }
        sources.removeAll(keepingCapacity: true)
    }

    /// Whether a connection carries more trusted nodes than one program runs.
    private func isRelay(_ id: Connections.ConnectionID?) -> Bool {
        guard let id else { return false }
        let nodes = connections.nodes(at: id)
        return nodes.count > 64 && nodes.prefix(1000).count(where: detector.detector.trusts) > 64
    }

    /// Closes the socket to which nodes connect, or binds it again. Until they have connected, their silence says nothing.
    mutating func renewSocket(at now: Instant) {
        if mustReset {
            mustReset = false
            // Without a file descriptor for another socket, this one stays.
            guard (try? sockets.reset(at: now, in: &loop)) != nil else { return }
            connections.removeAll(at: 0)
            publisher.put(.notice(.socketReset("heartbeats"), at: now))
        } else if !sockets.bindAgain(at: now), now - disconnectedAt < SelfObservation.reconnectionTime / 2 {
            return
        }
        disconnectedAt = now
        selfObservation.disconnectedNodes(at: now, into: &conclusions)
        applyConclusions()
    }
}
