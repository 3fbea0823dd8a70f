import ArgumentParser
import CommandSupport
import Comparison
import Logging
import PhiAccrual
import PhiConfiguration
import Platform
import Prober
import Probes
import ReceivingService
import ServiceLifecycle
import ZeroMQ

struct ProbeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "probe",
        abstract: "Send heartbeats for targets that answer probes: HTTP, TCP, or a program.",
        discussion: """
            Each successful probe is a heartbeat, so 'phi detect' watches servers that know nothing of Phi. Name targets as URLs, \
            or in a file whose probes are written as in Kubernetes. With --manifest, the probes of a pod are used as they are.

            By default, the detector decides from the heartbeats when a target is suspected. With --fixed, it is suspected \
            after 'failureThreshold' failures in a row, as by kubelet. docs/reference/probes.md compares both.

            Examples:
            phi probe http://10.0.0.5:8080/healthz tcp://10.0.0.6:5432 --every 1s
            phi probe --file probes.yaml
            phi probe --manifest pod.yaml --host 10.0.0.5
            """)

    @Argument(
        help: ArgumentHelp(
            "What to probe: http://HOST:PORT/PATH, https://HOST:PORT/PATH, or tcp://HOST:PORT.", valueName: "url"))
    var urls: [String] = []
    @Option(help: ArgumentHelp("File with targets. docs/reference/probes.md describes it.", valueName: "file"))
    var file: String?
    @Option(
        help: ArgumentHelp(
            "Kubernetes manifest of a pod or deployment whose probes are used.", valueName: "file"))
    var manifest: String?
    @Option(help: "With --manifest: address of the pod (default 127.0.0.1).")
    var host: String?
    @Option(help: "Group of the targets (default 'probes'; with --manifest the name in the manifest).")
    var group: String?
    @Option(
        help: ArgumentHelp("Time between probes of the URLs (default 1s).", valueName: "duration"),
        transform: Parsing.duration)
    var every: Duration?
    @Flag(help: "Suspect a target after 'failureThreshold' failures in a row, as kubelet does.")
    var fixed = false
    @Option(
        help: ArgumentHelp(
            "Endpoint of a detector to send heartbeats to (repeatable; default tcp://127.0.0.1:7710).",
            valueName: "endpoint"))
    var to: [Endpoint] = []
    @Option(help: ArgumentHelp("Format of the log on standard error: logfmt or json.", valueName: "format"))
    var log = LogFormat.logfmt
    @OptionGroup(title: "Security") var keys: KeyOptions

    func validate() throws {
        guard [!urls.isEmpty, file != nil, manifest != nil].count(where: \.self) == 1 else {
            throw ValidationError("name what to probe: either URLs, or --file, or --manifest")
        }
        guard manifest != nil || host == nil else { throw ValidationError("--host needs --manifest") }
        guard file == nil || group == nil else {
            throw ValidationError("--group cannot be combined with --file: write the group into the file")
        }
        guard !urls.isEmpty || every == nil else {
            throw ValidationError("--every needs URLs: write 'periodSeconds' into the file")
        }
        _ = try Parsing.explained { try urls.map(target) }
    }

    private func target(_ url: String) throws -> ProbeTarget {
        var target = try ProbeTarget(url: url, group: group ?? "probes")
        target.probe.period = every ?? .seconds(1)
        target.probe.timeout = min(.seconds(1), target.probe.period)
        return target
    }

    private func plan() throws -> ProbePlan {
        var plan = ProbePlan()
        if let file {
            plan = try ProbeFile.read(file)
        } else if let manifest {
            plan = try ProbeFile.readManifest(manifest, host: host ?? "127.0.0.1", group: group)
        } else {
            plan.targets = try urls.map(target)
        }
        if fixed { plan.mode = .fixed }
        return plan
    }

    func run() async throws {
        var configuration: Prober.Configuration
        do { configuration = Prober.Configuration(try plan()) } catch let error as InvalidConfiguration {
            for problem in error.problems { Console.note("\(problem)") }
            throw ExitCode(2)
        }
        configuration.connect = try keys.secured(to.isEmpty ? ["tcp://127.0.0.1:7710"] : to)
        raiseOpenFileLimit()
        let logger = log.logger(label: "phi.probe")
        let prober = try Prober(configuration, logger: logger)
        try configuration.connect.reportSecurityProblems(as: .publish, to: { logger.warning("\($0)") })
        let ready: Logger.Metadata = [
            "targets": "\(configuration.plan.targets.count)", "names": "\(configuration.plan.discoveries.count)",
            "to": "\(configuration.connect.joined(separator: ","))",
        ]
        try await ServiceGroup(
            services: [ReadyNotifier(service: prober) { logger.info("ready", metadata: ready) }],
            gracefulShutdownSignals: [.sigterm, .sigint], logger: log.logger(label: "phi.life", level: .error)
        ).run()
        logger.info("stopped")
    }
}

extension ProbeFile {
    private static let maxSize = 10_000_000  // bytes

    /// Reads a file with targets.
    static func read(_ path: String) throws -> ProbePlan { try plan(parsing: try text(path), file: path) }

    static func readManifest(_ path: String, host: String, group: String?) throws -> ProbePlan {
        try plan(parsingManifest: try text(path), file: path, host: host, group: group)
    }

    private static func text(_ path: String) throws -> String {
        let contents = try InputFile.contents(ofFile: path, upTo: maxSize)
        guard let text = String(validating: contents, as: UTF8.self) else {
            throw CannotRead(path: path, reason: "it is not UTF-8")
        }
        return text
    }
}

extension Prober {
    /// A prober in the process of a detector, and what connects both.
    static func local(_ plan: ProbePlan, logger: Logger) throws -> (prober: Prober, source: LocalSource) {
        var configuration = Configuration(plan)
        configuration.bind = ["inproc://probes"]
        let context = try Context()
        let prober = try Prober(configuration, in: context, logger: logger)
        return (prober, LocalSource(context: context, endpoint: "inproc://probes", progress: prober.progress))
    }
}
