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
            or in a file that lists URLs or probes as in Kubernetes. With --manifest, the probes of a pod are used as they are. \
            SIGHUP makes the command read the file or the manifest again.

            A target is suspected after three errors in a row. If it stops answering, the detector judges its silence, and the probe \
            of a URL waits 10s. With --fixed, it waits 1s, and a timeout counts as an error. docs/reference/probes.md has the rule.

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
        let warnings = file.warnings + file.plan.sentencesAboutNames
        if check {
            for warning in warnings { Console.note("phi: \(warning)") }
            for line in file.plan.table { Console.print(line) }
            return
        }
        var configuration = Prober.Configuration(file.plan)
        configuration.connect = try keys.endpoints(of: .heartbeats, given: to)
        raiseOpenFileLimit()
        let logger = log.logger(label: "phi.probe")
        for warning in warnings { logger.warning("\(warning)") }
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let prober = try Prober(configuration, logger: logger)
        let reloads = ProbeReloads(
            hangUps: hangUps, targets: targets, firstPlan: file.plan, prober: prober, logger: logger)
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
    let firstPlan: ProbePlan
    let prober: Prober
    let logger: Logger

    func run() async throws {
        var history = NameHistory()
        _ = history.name(firstPlan)
        for await _ in hangUps.cancelOnGracefulShutdown() {
            guard targets.manifest != "-" else {
                logger.warning("probes not reloaded: standard input cannot be read again")
                continue
            }
            do {
                var extended = history
                let plan = try extended.name(targets.read().plan(warning: logger))
                try prober.change(to: plan)
                history = extended
                for sentence in plan.sentencesAboutNames { logger.warning("\(sentence)") }
                ServiceManager.reportReload(isAccepted: true)
            } catch {
                for line in (error as? InvalidConfiguration)?.lines ?? ["\(error)"] { logger.error("\(line)") }
                logger.error("probes not reloaded because of the errors before this line; the old ones stay in effect")
                ServiceManager.reportReload(isAccepted: false)
            }
        }
    }
}

extension ProbeFile {
    /// Logs the warnings, and returns the plan.
    func plan(warning logger: Logger) -> ProbePlan {
        for warning in warnings { logger.warning("\(warning)") }
        return plan
    }
}
