import ArgumentParser
import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiHeartbeatRelay
import PhiInvitations
import PhiPlatform
import PhiZeroMQ
import ServiceLifecycle

struct RelayCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "relay",
        abstract: "Forward heartbeats of many nodes to detectors, over one connection per detector.",
        discussion: """
            Nodes connect to --from as to a detector, and the relay connects to each --to as a node does. It forwards \
            heartbeats unchanged, and keeps the order of each node's heartbeats. It drops and counts all other messages. \
            With '*' as the port, it uses any free port, and logs which one. SIGTERM and SIGINT stop the relay.

            A relay sends several heartbeats in one TCP segment, so a detector can receive many times more of them. \
            docs/how-to/deploy.md says when you need a relay, and what it costs.

            Example: phi relay --from 'tcp://*:7720' --to tcp://10.0.0.5:7710 --key relay.key --roles roles --server-key detector.pub
            """)

    @Option(
        name: .customLong("from"),
        help: ArgumentHelp(
            "Endpoint to bind; nodes or further relays connect to it (repeatable).", valueName: "endpoint"))
    var fromLists: [EndpointList]
    var from: [Endpoint] { fromLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("to"),
        help: ArgumentHelp(
            "Endpoint of a detector, or of a further relay, to forward heartbeats to (repeatable).",
            valueName: "endpoint"))
    var toLists: [EndpointList]
    var to: [Endpoint] { toLists.flatMap(\.endpoints) }
    @Option(
        help: ArgumentHelp(
            """
            Maximum time to collect heartbeats before forwarding them together: 0s (forward at once) to 1s (default \
            500us).
            """, valueName: "duration"),
        transform: { text in try Parsing.explained { try Duration(parsing: text) } })
    var gather: Duration = HeartbeatRelay.Configuration().gather
    @Option(help: ArgumentHelp("Format of the log on standard error: logfmt or json.", valueName: "format"))
    var log = LogFormat.logfmt
    @OptionGroup(title: "Security") var keys: KeyOptions
    @OptionGroup(title: "Security") var roles: RolesOption

    func validate() throws {
        if let mistake = relay.mistake { throw ValidationError(mistake) }
    }

    private var relay: HeartbeatRelay.Configuration {
        var configuration = HeartbeatRelay.Configuration()
        (configuration.from, configuration.to, configuration.gather) = (from, to, gather)
        // It has no default, because it would often lead back to the relay itself.
        let found = (try? DetectorSearch(for: .heartbeats).endpoints(given: to)) ?? to
        if found != [DetectorAddress.local.endpoint(.heartbeats)] { configuration.to = found }
        return configuration
    }

    func run() async throws {
        let logger = log.logger(label: "phi.relay")
        raiseOpenFileLimit()
        var relay = relay
        relay.to = try keys.endpoints(of: .heartbeats, given: relay.to)
        let access = try await roles.access(with: keys, at: from, logger: logger)
        access.addresses.watch(from)
        for sentence in access.addresses.problems { logger.error("\(sentence)") }
        let service = try HeartbeatRelay(relay, access: access, logger: logger)
        try relay.to.reportSecurityProblems(as: .publish, to: { logger.warning("\($0)") })
        let ready: Logger.Metadata = [
            "from": "\(service.boundEndpoints.joined(separator: ","))", "to": "\(to.joined(separator: ","))",
        ]
        try await ServiceGroup(
            services: [ReadyNotifier(service: service) { logger.info("ready", metadata: ready) }],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: log.logger(label: "phi.life", level: .error)
        ).run()
        logger.info("stopped", metadata: service.counts.metadata)
    }
}

extension LogFormat: ExpressibleByArgument {
    package init?(argument: String) { self.init(rawValue: argument.lowercased()) }
}

extension RelayCounts {
    fileprivate var metadata: Logger.Metadata {
        let malformed = malformed.values.reduce(0, +)
        let lost = detectors.reduce(0) { $0 + $1.absent + $1.slow }
        func each(_ count: KeyPath<Detector, Int64>) -> String {
            detectors.map { "\($0[keyPath: count])" }.joined(separator: ",")
        }
        return [
            "heartbeats": "\(heartbeats)", "malformed": "\(malformed)",
            "sent": "\(each(\.sent))", "unwanted": "\(each(\.unwanted))", "lost": "\(lost)",
        ]
    }
}
