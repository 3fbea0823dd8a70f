import Logging
import PhiAccrual
import PhiChildProcesses
import PhiConfiguration
import PhiDetectorService
import PhiEvents
import PhiGossip
import PhiGossipService
import PhiPlanning
import PhiPlatform
import PhiPlatformFoundation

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
    /// Until the nodes are trusted: their first events cost more than their heartbeats.
    private static let warmUp: UInt32 = 4  // s
    private static let duration: UInt32 = 4  // s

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
        let (senders, sent) = (
            min(nodes, Int(rate.rounded(.up)), Self.maxNodes, openFileLimit / 4), min(rate, Self.maxRate)
        )
        let service = try DetectorService(configuration, logger: logger)
        defer { service.stop() }
        let swarm = try Self.start([
            "swarm", "--to", service.endpoints.heartbeats[0].address, "--nodes", "\(senders)",
            "--connections", "\(min(connections, senders))", "--every",
            "\(Int((Double(senders) / sent * 1000).rounded()))ms",
            "--for", "\(Self.warmUp + Self.duration + 1)s",
        ])
        let cores = Self.cores()
        swarm.waitForEnd()
        guard swarm.exitStatus?.code == 0 else { throw NoLoad(command: "swarm") }
        return Plan.Cost(
            cores: cores * rate / sent, source: senders == nodes && sent == rate ? .measured : .extrapolated)
    }

    /// An agent exchanges as many messages in a cluster of any size, and those take most of its time.
    private func agent(of agents: Int) throws -> Plan.Cost {
        let every = max(interval, GossipAgent.Configuration.intervals.lowerBound)
        // Shorter intervals need more of the machine.
        let count = max(2, min(agents, Int(Double(Self.maxAgents) * min(1, every.seconds))))
        let announcement = try NodeAnnouncement(identity: NodeIdentity(group: "nodes", name: "node-0"))
        var gossip = GossipConfiguration(cluster: "plan", announcement: announcement, bind: "tcp://127.0.0.1:*")
        gossip.settings.every = every
        let agent = try GossipService(gossip, logger: logger)
        let detector = try DetectorService(configuration, with: agent.source, logger: logger)
        defer {
            agent.stop()
            detector.stop()
        }
        // In processes of their own, as in a real cluster. They join one by one through another agent, since a seed has more work.
        let script = """
            bind=ipc://@phi-plan-$$ join=\(agent.bound.address) any='tcp://127.0.0.1:*'
            for n in $(seq \(count - 1)); do
                "$PROGRAM" gossip --cluster=plan --group=nodes --node=node-$n --every=\(every)ns --bind="$bind" --join=$join \
                    --heartbeats="$any" --events="$any" --control="$any" --http=off &
                bind=$any join=ipc://@phi-plan-$$
                sleep 0.2
            done
            wait
            """
        let others = try Self.start(["supervise", "--parent", "\(getpid())", script])
        defer {
            kill(others.processIdentifier, SIGTERM)
            others.waitForEnd()
        }
        sleep(UInt32(count / 2))  // until each agent has connected to all others
        let cores = Self.cores()
        guard others.exitStatus == nil else { throw NoLoad(command: "gossip") }
        return Plan.Cost(cores: cores, source: count == agents ? .measured : .extrapolated)
    }

    /// Runs this program, without the user's settings for a real detector.
    private static func start(_ arguments: [String]) throws -> ChildProcess {
        let program = try ChildProcess.ownProgram
        let settings = ProcessInfo.processInfo.environment.keys.filter { $0.hasPrefix("PHI_") }
        let nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC)
        defer { close(nowhere) }
        return try ChildProcess(
            program, arguments, adding: ["PROGRAM": program], hiding: Set(settings), output: nowhere)
    }

    /// Processor time per second of this process, after a warm-up.
    private static func cores() -> Double {
        sleep(warmUp)
        let (start, used) = (SystemClock.monotonic, SystemClock.processTime)
        sleep(duration)
        return Double(SystemClock.processTime - used) / Double(SystemClock.monotonic - start)
    }

    private struct NoLoad: Error, CustomStringConvertible {
        let command: String
        var description: String { "cannot measure a detector, because 'phi \(command)' failed: add --no-timing" }
    }
}
