import ArgumentParser
import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiPlatform
import PhiProber
import PhiProbes
import PhiReceivingService
import PhiZeroMQ
import ServiceLifecycle
import UnixSignals

struct ProbeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "probe",
        abstract: "Send heartbeats for targets that answer probes: HTTP, TCP, gRPC, or a program.",
        discussion: """
            Each successful probe is a heartbeat, so 'phi detect' watches servers that know nothing of Phi. Name targets as URLs, \
            or in a file whose probes are written as in Kubernetes. With --manifest, the probes of a pod are used as they are. \
            SIGHUP makes the command read the file or the manifest again.

            By default, the detector decides from the heartbeats when a target is suspected. With --fixed, it is suspected \
            after 'failureThreshold' failures in a row, as by kubelet. docs/reference/probes.md compares both.

            Examples:
            phi probe http://10.0.0.5:8080/healthz tcp://10.0.0.6:5432 --every 1s
            phi probe --file probes.yaml
            phi probe --manifest pod.yaml --host 10.0.0.5
            kubectl get pods -o yaml | phi probe --manifest - --check
            """)

    @OptionGroup var targets: ProbeTargetOptions
    @Flag(help: "List the targets without probing them, and exit.")
    var check = false
    @Option(
        name: .customLong("to"),
        help: ArgumentHelp(
            "Endpoint of a detector to send heartbeats to (repeatable; default: PHI_HEARTBEATS, the invitation's, or tcp://127.0.0.1:7710).",
            valueName: "endpoint"))
    var toLists: [EndpointList] = []
    var to: [Endpoint] { toLists.flatMap(\.endpoints) }
    @Option(help: ArgumentHelp("Format of the log on standard error: logfmt or json.", valueName: "format"))
    var log = LogFormat.logfmt
    @OptionGroup(title: "Security") var keys: KeyOptions

    func run() async throws {
        let file = try InvalidConfiguration.reported(targets.read)
        if check {
            for warning in file.warnings { Console.note("phi: \(warning)") }
            for line in file.plan.table { Console.print(line) }
            return
        }
        var configuration = Prober.Configuration(file.plan)
        configuration.connect = try keys.endpoints(of: .heartbeats, given: to)
        raiseOpenFileLimit()
        let logger = log.logger(label: "phi.probe")
        for warning in file.warnings { logger.warning("\(warning)") }
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let prober = try Prober(configuration, logger: logger)
        let reloads = ProbeReloads(hangUps: hangUps, targets: targets, prober: prober, logger: logger)
        try configuration.connect.reportSecurityProblems(as: .publish, to: { logger.warning("\($0)") })
        let ready: Logger.Metadata = [
            "targets": "\(configuration.plan.targets.count)", "names": "\(configuration.plan.discoveries.count)",
            "to": "\(configuration.connect.joined(separator: ","))",
        ]
        try await ServiceGroup(
            services: [ReadyNotifier(service: prober) { logger.info("ready", metadata: ready) }, reloads],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: log.logger(label: "phi.life", level: .error)
        ).run()
        logger.info("stopped")
    }
}

/// Reads the targets again at each SIGHUP. If they are invalid, the current ones stay.
private struct ProbeReloads: Service {
    let hangUps: UnixSignalsSequence
    let targets: ProbeTargetOptions
    let prober: Prober
    let logger: Logger

    func run() async throws {
        for await _ in hangUps.cancelOnGracefulShutdown() {
            guard targets.manifest != "-" else {
                logger.warning("probes not reloaded: standard input cannot be read again")
                continue
            }
            do {
                try prober.change(to: targets.read(), logger: logger)
                ServiceManager.reportReload(isAccepted: true)
            } catch {
                for line in (error as? InvalidConfiguration)?.lines ?? ["\(error)"] { logger.error("\(line)") }
                logger.error("probes not reloaded because of the errors before this line; the old ones stay in effect")
                ServiceManager.reportReload(isAccepted: false)
            }
        }
    }
}

extension Prober {
    func change(to file: ProbeFile, logger: Logger) throws {
        for warning in file.warnings { logger.warning("\(warning)") }
        try change(to: file.plan)
    }

    /// A prober in the process of a detector, and what connects both.
    static func local(_ file: ProbeFile, logger: Logger) throws -> (prober: Prober, source: LocalSource) {
        for warning in file.warnings { logger.warning("\(warning)") }
        var configuration = Configuration(file.plan)
        configuration.bind = ["inproc://probes"]
        let context = try Context()
        let prober = try Prober(configuration, in: context, logger: logger)
        return (prober, LocalSource(context: context, endpoint: "inproc://probes", progress: prober.progress))
    }
}
