import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiDetectorCluster
import PhiDetectorHTTP
import PhiDetectorService
import PhiDurableFiles
import PhiEventLoop
import PhiPlatform
import PhiReceivingService
import PhiRoles
import ServiceLifecycle
import UnixSignals

/// The life of a process with a detector, for `phi detect` and `phi gossip`: HTTP, signals, and notifications for systemd.
struct DetectorProcess {
    var configuration: ServiceConfiguration
    let logger: Logger
    let access: AccessControl
    var onReady: @Sendable () -> Void = {}
    /// Reads and applies the files that the detector does not use itself. If it throws, the reload is refused.
    var onReload: @Sendable (ServiceConfiguration) throws -> Void = { _ in }
    let probed = ProbedTargets()
    /// The configuration as the live page shows it.
    var yaml: @Sendable (EffectiveConfiguration) -> [String] = { $0.yaml }
    private let files: FilesOfStart
    private let read: @Sendable () throws -> EffectiveConfiguration
    private let effective: EffectiveConfiguration
    private let hangUps: UnixSignalsSequence

    /// - Parameter read: Reads the configuration again.
    init(
        _ effective: EffectiveConfiguration, from read: @escaping @Sendable () throws -> EffectiveConfiguration,
        label: String
    ) async throws {
        (configuration, self.read, self.effective) = (effective.configuration, read, effective)
        logger = configuration.log.format.logger(
            label: label, level: Logger.Level(rawValue: configuration.log.level.rawValue) ?? .info)
        // Trap SIGHUP before anything runs: without a handler, it terminates the process.
        hangUps = await UnixSignalsSequence(trapping: .sighup)
        for warning in effective.warnings { logger.warning("\(warning)") }
        raiseOpenFileLimit()
        files = FilesOfStart(configuration)
        let stated = configuration.security
        access = try AccessControl(
            configuration.state.map { try KeyFolder(inState: $0).prepare(stated) } ?? stated, logger: logger)
        access.addresses.watch(
            access.listening(.heartbeats) + configuration.heartbeats + configuration.events + configuration.control,
            http: configuration.http?.host)
        if let listen = stated.listen, listen.takesAllAddresses, !listen.isWildcard {
            logger.warning(
                "listen is the name \(listen.host), so the detector listens at all addresses of this machine")
        }
        for problem in access.addresses.problems + access.lockouts { logger.error("\(problem)") }
    }

    /// Runs until SIGTERM or SIGINT.
    /// - Parameters:
    ///   - first: The service behind `source`, if it ends before the detector; `last` if it ends after it.
    ///   - address: Of the agent in this process, for the log.
    func run(
        with source: LocalSource?, endingFirst first: (any Service)? = nil, endingLast last: (any Service)? = nil,
        agentAt address: String? = nil
    ) async throws {
        // Before the detector, which may take long to restore its nodes.
        let (http, binding) = try await startHTTP()
        defer { http?.stop() }
        let service = try await startDetector(with: source, http: binding)
        configuration.leaveURL(ofHTTPAt: http?.address)
        probed.share(with: service.cluster)
        service.cluster?.state(effective, access)
        let reloads = ReloadOnHangUp(
            hangUps: hangUps, read: read, start: configuration, files: files, access: access, logger: logger
        ) { [onReload, yaml, access, start = configuration] in
            try onReload($0.configuration)
            service.reload($0)
            var reloaded = start
            reloaded.externalURL = $0.configuration.externalURL
            reloaded.leaveURL(ofHTTPAt: http?.address)
            service.cluster?.state($1, access)
            http?.show(yaml: yaml($1), pending: $0.refused)
        }
        let health = HealthReports(monitor: service.monitor, http: http) { logReady(service.endpoints, address) }
        let member = try service.cluster.map { try ClusterService($0, configuration, access: access, logger: logger) }
        // The last service ends first.
        let services: [(any Service)?] = [last, service, member, first, reloads, health]
        try await ServiceGroup(
            services: services.compactMap(\.self), gracefulShutdownSignals: [.sigterm, .sigint],
            logger: configuration.log.format.logger(label: "phi.life", level: .error)
        ).run()
        access.senders.save(at: nil)
        logger.info("stopped")
    }

    /// On another thread: on a machine with one core, tasks have only one, and health checks need it meanwhile.
    private func startDetector(with source: LocalSource?, http: HTTPBinding) async throws -> DetectorService {
        ProcessMemory.returnLargeBlocksAtOnce()
        return try await withCheckedThrowingContinuation { continuation in
            do {
                _ = try SocketThread(name: "phi-start") {
                    continuation.resume(
                        with: Result {
                            try DetectorService(configuration, with: source, http: http, access: access, logger: logger)
                        })
                }
            } catch { continuation.resume(throwing: error) }
        }
    }

    private func startHTTP() async throws -> (HTTPServer?, HTTPBinding) {
        guard let address = configuration.http else { return (nil, .off) }
        do {
            let server = try await HTTPServer(at: address, access: access)
            server.show(yaml: yaml(effective))
            return (server, .bound(address: server.address.description))
        } catch {
            if effective.isHTTPRequired { throw error }
            logger.warning("running without metrics and health checks", metadata: ["reason": "\(error)"])
            return (nil, .failed(reason: "\(error)"))
        }
    }

    private func logReady(_ endpoints: ServiceEndpoints, _ address: String?) {
        var ready: Logger.Metadata = [
            "heartbeats": "\(endpoints.heartbeats.joined(separator: ","))",
            "connect": "\(endpoints.connect.joined(separator: ","))",
            "events": "\(endpoints.events.joined(separator: ","))",
            "control": "\(endpoints.control.joined(separator: ","))",
            "http": "\(endpoints.http.address ?? "off")",
            "state": "\(configuration.state ?? "none")",
            "profile": "\(configuration.profile ?? "none")",
            "levels": "\(configuration.levels.map { "\($0.name)=\($0.policy)" }.joined(separator: ","))",
        ]
        ready["key"] = access.status.key.map { "\($0)" }
        ready["address"] = address.map { "\($0)" }
        logger.info("ready", metadata: ready)
        onReady()
    }
}

extension ClusterLink {
    /// Lets the other detectors compare their settings with these.
    fileprivate func state(_ effective: EffectiveConfiguration, _ access: AccessControl) {
        var common = effective.commonSettings
        // An invitation has one key for all detectors.
        if access.settings.listen != nil { common["security.key"] = [access.listenFingerprint ?? ""] }
        note(settings: common.mapValues { String(PhiDurableFiles.fingerprint($0).prefix(8)) })
    }
}

extension ServiceConfiguration {
    /// Leaves the URL that `phi invite --http` prints. A full disk must not keep the detector from running, so an error is ignored.
    fileprivate func leaveURL(ofHTTPAt address: HTTPAddress?) {
        guard security.listen != nil, let state else { return }
        let url = address.flatMap {
            (externalURL == .off ? .automatic : externalURL).resolved(servingAt: $0.description)
        }
        try? KeyFolder(inState: state).keep(httpURL: url)
    }
}

/// Tells the HTTP server and systemd that the detector runs, that its loop turns, and that it stops.
private struct HealthReports: Service {
    let monitor: ServiceMonitor
    let http: HTTPServer?
    let announce: @Sendable () -> Void

    func run() async throws {
        http?.serve(monitor)
        announce()
        ServiceManager.notify(.ready)
        await cancelWhenGracefulShutdown { await feedWatchdog() }
        http?.drain()
        ServiceManager.notify(.stopping)
    }

    private func feedWatchdog() async {
        var fed: Instant?
        await ServiceManager.repeatUntilCancelled {
            let (turn, verdicts) = (monitor.lastTurn, monitor.verdicts)
            guard turn != fed else { return }
            fed = turn
            ServiceManager.notify(.watchdog)
            let (nodes, suspected) = (verdicts.values.reduce(0, +), verdicts[.suspected] ?? 0)
            ServiceManager.notify(.status("\(counted(nodes, "node")), \(suspected) suspected"))
        }
    }
}

/// Reloads the configuration at each SIGHUP. If it is invalid, the current one stays in effect.
private struct ReloadOnHangUp: Service {
    let hangUps: UnixSignalsSequence
    let read: @Sendable () throws -> EffectiveConfiguration
    let start: ServiceConfiguration
    let files: FilesOfStart
    let access: AccessControl
    let logger: Logger
    let apply: @Sendable (Reload, EffectiveConfiguration) async throws -> Void

    func run() async throws {
        var current = start
        for await _ in hangUps.cancelOnGracefulShutdown() {
            ServiceManager.notify(.reloading)
            defer { ServiceManager.notify(.ready) }
            access.reload()
            do {
                let effective = try read()
                try effective.configuration.checkReload(from: current)
                for warning in effective.warnings { logger.warning("\(warning)") }
                var reload = effective.configuration.changes(from: current)
                reload.refused += files.changes
                try await apply(reload, effective)
                current = reload.configuration
                for sentence in reload.applied { logger.info("configuration: \(sentence)") }
                for sentence in reload.refused { logger.warning("configuration: \(sentence)") }
                access.problems.set(
                    .reload,
                    to: reload.refused.isEmpty ? nil : "a part of the last reload needs a restart: the log says which")
                logger.info("configuration reloaded")
                ServiceManager.reportReload(isAccepted: access.status.problems.isEmpty)
            } catch {
                let lines = (error as? InvalidConfiguration)?.lines ?? ["\(error)"]
                // The errors may quote a secret of the file, so only the log has them.
                access.problems.set(
                    .reload,
                    to:
                        "the last reload was rejected, and the old configuration stays in effect: the log has the errors"
                )
                for line in lines { logger.error("\(line)") }
                logger.error(
                    "configuration not reloaded because of the errors before this line; the old one stays in effect"
                )
                ServiceManager.reportReload(isAccepted: false)
            }
        }
    }
}
