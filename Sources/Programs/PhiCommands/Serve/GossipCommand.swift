import ArgumentParser
import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiEvents
import PhiGossip
import PhiGossipService
import PhiReceivingService
import PhiRoles
import PhiZeroMQ

struct GossipCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "gossip",
        abstract: "Run a gossip agent: agents watch each other, without a central detector.",
        discussion: """
            Agents pass on each other's heartbeats, so that no machine is special. Start the first agent without --join, \
            and each further one with the address of any agent that runs. SIGTERM and SIGINT stop the agent with a \
            goodbye, and no other agent suspects it.

            Each agent has a detector with the options, the events, and the requests of 'phi detect': \
            'phi watch --from' and 'phi status' work with any agent.

            Example: phi gossip --cluster shop --group web --node web-2 --join tcp://127.0.0.1:7713
            """)

    @Option(help: ArgumentHelp("Name of the gossip cluster. Agents of others are refused.", valueName: "name"))
    var cluster: String
    @Option(help: "Group of this agent.")
    var group: String
    @Option(help: "Name of this agent within its group.")
    var node: String
    @Option(
        help: ArgumentHelp(
            "NAME=VALUE: a label that describes this agent, such as zone=eu-1 (repeatable).", valueName: "name=value"),
        transform: Parsing.label)
    var label: [Label] = []
    @Option(
        help: ArgumentHelp(
            "Endpoint to bind for other agents.", valueName: "endpoint"))
    var bind: Endpoint = "tcp://127.0.0.1:7713"
    @Option(
        help: ArgumentHelp("How other agents reach this one, if not at the address of --bind.", valueName: "endpoint"))
    var advertise: Endpoint?
    @Option(
        name: .customLong("join"),
        help: ArgumentHelp("Address of any running agent (repeatable).", valueName: "endpoint"))
    var joinLists: [EndpointList] = []
    var join: [Endpoint] { joinLists.flatMap(\.endpoints) }
    @Option(
        help: ArgumentHelp(
            "Time between two heartbeats of this agent: 100ms to 1h (default 1s).", valueName: "duration"),
        transform: Parsing.duration)
    var every: Duration = .seconds(1)
    @Option(help: ArgumentHelp("To how many other agents each heartbeat is passed on: 1 to 16.", valueName: "number"))
    var fanout = GossipAgent.Configuration().fanout
    @Option(
        help: ArgumentHelp(
            "How much this agent sends at most, in bytes per second. In a large cluster, heartbeats become rarer instead.",
            valueName: "bytes"))
    var maxBytes = GossipAgent.Configuration().maxBytes
    @OptionGroup var servers: ServerKeyOption
    @OptionGroup var confirmation: ConfirmOption
    @OptionGroup var options: ServiceOptions

    func validate() throws {
        if let conflict = label.conflicts.first { throw ValidationError(conflict) }
    }

    private var gossip: GossipConfiguration {
        get throws {
            let announcement = try Parsing.explained {
                try NodeAnnouncement(
                    identity: NodeIdentity(group: group, name: node),
                    labels: Dictionary(label.map { ($0.name, $0.value) }) { _, last in last })
            }
            var configuration = GossipConfiguration(cluster: cluster, announcement: announcement, bind: bind)
            (configuration.advertise, configuration.join) = (advertise, join)
            configuration.settings.every = every.nanoseconds
            (configuration.settings.fanout, configuration.settings.maxBytes) = (fanout, maxBytes)
            configuration.confirmations = confirmation.confirm
            return configuration
        }
    }

    func run() async throws {
        let effective = try InvalidConfiguration.reported { try options.read(gossip: bind) }
        let configuration = effective.configuration
        var gossip = try gossip
        let security = configuration.security
        guard security.listen == nil || security.key != nil else {
            throw ValidationError(
                "an agent with the setting listen needs --key and --roles, because other agents cannot be invited")
        }
        try [bind].requireLocal(unless: security.key != nil || security.isInsecure)
        gossip.state = configuration.state
        gossip.settings.retention = configuration.retention.nanoseconds
        gossip.settings.maxNodes = min(gossip.settings.maxNodes, configuration.limits.maxNodes)
        if let mistake = gossip.mistake { throw ValidationError(mistake) }
        guard configuration.probe == nil else {
            throw ValidationError(
                "an agent does not probe: run 'phi probe' beside it, with --to and its endpoint of heartbeats")
        }
        guard configuration.cluster.name == nil else {
            throw ValidationError("an agent does not use etcd: remove 'cluster' from its configuration")
        }
        var process = try await DetectorProcess(
            effective, from: { try options.read(gossip: bind) }, label: "phi.gossip")
        process.configuration.suspicion.confirmations = confirmation.confirm
        let (access, logger) = (process.access, process.logger)
        gossip.join = try servers.secured(join, key: access.key, isInsecure: security.isInsecure)
        let agent = try GossipService(gossip, access: access, logger: logger)
        try gossip.join.reportSecurityProblems(as: .dealer, to: { logger.warning("\($0)") })
        // The others learn of the goodbye before this detector ends.
        try await process.run(with: agent.source, endingFirst: agent, agentAt: agent.address)
    }
}
