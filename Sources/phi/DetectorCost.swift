import ChildProcesses
import DetectorService
import Foundation
import Gossip
import GossipService
import HeartbeatProtocol
import Logging
import PhiAccrual
import PhiConfiguration
import Planning
import Platform

/// Measures the processor time of running detectors for `phi plan`, over loopback and for a few seconds each.
///
/// Sockets and wake-ups cost a hundred times as much as the arithmetic, so only the whole service gives a useful figure.
struct DetectorCost {
    private var configuration = ServiceConfiguration()
    private let interval: Int64  // ns
    private let logger = Logger(label: "phi.plan") { _ in SwiftLogNoOpLogHandler() }

    // The most that is run. Larger fleets are scaled.
    private static let maxNodes = 1000
    private static let maxRate = 20_000.0  // heartbeats per second
    private static let maxAgents = 60
    private static let warmUp: UInt32 = 2  // s
    private static let duration: UInt32 = 2  // s

    init(_ detector: PlannedDetector, every interval: Int64) {
        self.interval = interval
        (configuration.model, configuration.policies) = (detector.spec, PolicyTable(levels: detector.levels))
        configuration.heartbeats = ["tcp://127.0.0.1:*"]
        (configuration.events, configuration.control) = (configuration.heartbeats, configuration.heartbeats)
        raiseOpenFileLimit()
    }

    func measure(_ workload: Topology.Workload) throws -> Plan.Cost {
        switch workload {
        case .heartbeats(let nodes, let connections): try detector(nodes: nodes, connections: connections)
        case .gossip(let agents): try agent(of: agents)
        }
    }

    /// The nodes are another process, whose time does not count. Fewer nodes that send more often stand in for many.
    private func detector(nodes: Int, connections: Int) throws -> Plan.Cost {
        let rate = Double(nodes) / interval.seconds
        let (senders, sent) = (min(nodes, Self.maxNodes, openFileLimit / 4), min(rate, Self.maxRate))
        let service = try DetectorService(configuration, logger: logger)
        defer { service.stop() }
        let swarm = Process()
        swarm.executableURL = URL(fileURLWithPath: try ChildProcess.ownProgram)
        swarm.arguments = [
            "swarm", "--to", service.endpoints.heartbeats[0].address, "--nodes", "\(senders)",
            "--connections", "\(min(connections, senders))", "--every",
            "\(Int((Double(senders) / sent * 1000).rounded()))ms",
            "--for", "\(Self.warmUp + Self.duration)s",
        ]
        (swarm.standardOutput, swarm.standardError) = (FileHandle.nullDevice, FileHandle.nullDevice)
        try swarm.run()
        let cores = Self.cores()
        swarm.waitUntilExit()
        guard swarm.terminationStatus == 0 else { throw NoLoad() }
        return Plan.Cost(
            cores: cores * rate / sent, source: senders == nodes && sent == rate ? .measured : .extrapolated)
    }

    /// An agent exchanges as many messages in a cluster of any size, and those take most of its time.
    private func agent(of agents: Int) throws -> Plan.Cost {
        let every = max(interval, GossipAgent.Configuration.intervals.lowerBound)
        // Each pair of agents needs some file descriptors, and shorter intervals need more of the machine.
        let possible = min(
            Int((Double(openFileLimit) / 5).squareRoot()) - 3, Int(Double(Self.maxAgents) * min(1, every.seconds)))
        let count = max(2, min(agents, possible))
        var running: [(agent: GossipService, detector: DetectorService)] = []
        defer {
            DispatchQueue.concurrentPerform(iterations: running.count) { [running] in running[$0].agent.stop() }
            for (_, detector) in running { detector.stop() }
        }
        for number in 0..<count {
            let announcement = try NodeAnnouncement(identity: NodeIdentity(group: "nodes", name: "node-\(number)"))
            var gossip = GossipConfiguration(cluster: "plan", announcement: announcement, bind: "tcp://127.0.0.1:*")
            (gossip.settings.every, gossip.join) = (every, running.suffix(1).map(\.agent.bound))
            let agent = try GossipService(gossip, logger: logger)
            running.append((agent, try DetectorService(configuration, with: agent.source, logger: logger)))
            running.last?.detector.stopWatchingConnections()
        }
        sleep(UInt32(count / 6))  // until each agent has connected to all others
        return Plan.Cost(cores: Self.cores() / Double(count), source: count == agents ? .measured : .extrapolated)
    }

    /// Processor time per second of this process, after a warm-up.
    private static func cores() -> Double {
        sleep(warmUp)
        let (start, used) = (SystemClock.monotonic, SystemClock.processTime)
        sleep(duration)
        return Double(SystemClock.processTime - used) / Double(SystemClock.monotonic - start)
    }

    private struct NoLoad: Error, CustomStringConvertible {
        var description: String { "cannot measure a detector, because 'phi swarm' failed: add --no-timing" }
    }
}
