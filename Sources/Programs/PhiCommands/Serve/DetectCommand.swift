import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiDetectorCluster
import PhiDurableFiles
import PhiEvents
import PhiPlatform
import PhiProber
import PhiProbes
import PhiReceivingService
import PhiRoles
import PhiWatching

struct DetectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "detect",
        abstract: "Run a detector: receive heartbeats, and publish which nodes are suspected.",
        discussion: """
            The detector keeps what it has learned across restarts, and logs where. Its page is http://127.0.0.1:7780. \
            For alerts, add a receiver, such as '--notify slack=URL'. --test-notify sends a test message.

            By default, only programs on this machine can connect. With --listen, the machines that you invite can too ('phi invite'). With '*' as the port, the detector uses any free port, \
            and logs which one. SIGTERM and SIGINT stop the detector. SIGHUP makes it read the configuration file again: it \
            applies what it can, and logs which settings need a restart.

            Every option can also be set in a configuration file, as 'retention: 24h', or in an environment variable, \
            as PHI_RETENTION=24h. Options override variables, and both override the file. If the file or a variable \
            has an error, the command exits with status 2.

            Examples:
            phi detect --notify ntfy=https://ntfy.sh/TOPIC
            phi detect --config phi.yaml
            phi detect --probe https://shop.example.org/health --probe tcp://db-1:5432
            phi detect --level suspect=threshold=4 --level evict=threshold=auto
            """)

    @OptionGroup(title: "Detector") var invited: ListenOption
    @OptionGroup(title: "Detector") var options: ServiceOptions
    @OptionGroup(title: "Cluster") var cluster: ClusterOptions
    @OptionGroup(title: "Cluster") var member: MemberOptions
    @Flag(help: "Check the configuration, print each effective value with its origin, and exit.")
    var checkConfig = false
    @Flag(help: .testNotify)
    var testNotify = false

    /// systemd sets MAINPID for a reload, and hides the credentials of the service from its commands.
    private var isCheckBeforeReload: Bool { checkConfig && environmentValue("MAINPID") != nil }

    func run() async throws {
        let read: @Sendable () throws -> EffectiveConfiguration = {
            try options.read(
                adding: invited.settings + cluster.settings + member.settings, secretsMayBeHidden: isCheckBeforeReload)
        }
        let effective = try InvalidConfiguration.reported(read)
        // '--cluster none' has an effect: it switches a configured cluster off.
        if effective.configuration.cluster.name == nil,
            let option = try (cluster.settings + member.settings).first(where: { $0.name != "--cluster" })
        {
            throw ValidationError(
                "\(option.name) has no effect on a single detector: add --cluster NAME and --etcd URL, or leave it out")
        }
        let levels = effective.configuration.levels
        // Programs read the log of a service, so only a terminal gets this warning.
        if Console.showsProgress, options.level.count == 1, levels.count == 1, effective.configuration.model.isAdaptive
        {
            Console.warn(
                "--level replaces both default levels, so \(levels[0].name) is the only one: to keep both, write, for example, --level suspect=threshold=4 --level evict=threshold=auto"
            )
        }
        if testNotify {
            for warning in effective.warnings { Console.note("phi: \(warning)") }
            let configuration = effective.configuration
            // Only a running detector has its own scope.
            let scope = configuration.incidents.scope ?? Machine.name
            return try configuration.notify.sendTests(
                from: configuration.externalURL.origin(scope: scope, servingAt: configuration.http?.description))
        }
        let targets = try InvalidConfiguration.reported { try effective.configuration.readProbes() }
        if checkConfig {
            let configuration = effective.configuration
            let logger = configuration.log.format.logger(label: "phi.detect")
            let plan = LocalProber.preview(of: targets.plan, keptIn: configuration.state, logger: logger)
            for warning in effective.warnings + targets.warnings + plan.sentencesAboutNames {
                Console.note("phi: \(warning)")
            }
            for line in effective.yaml(probing: plan) { Console.print(line) }
            for sentence in configuration.timeoutForecast + configuration.timeoutTable {
                Console.print("# \(sentence)")
            }
            try targets.plan.checkLabels()
            try checkSecurity(of: configuration)
            try checkFolders(of: configuration)
            return
        }
        try await detect(effective, from: read, probing: targets)
    }

    private func detect(
        _ effective: EffectiveConfiguration, from read: @escaping @Sendable () throws -> EffectiveConfiguration,
        probing targets: ProbeFile
    ) async throws {
        var process = try await DetectorProcess(effective, from: read, label: "phi.detect")
        let logger = process.logger
        let prober = try LocalProber(
            targets.plan(warning: logger), keptIn: effective.configuration.state, logger: logger)
        let probed = process.probed
        probed.note(prober.plan)
        let sharedNames = try SharedTargetNames(
            in: effective.configuration.cluster, logger: logger, isNeeded: { prober.hasDefaultNames },
            merge: { names, isMember in
                defer { probed.note(prober.plan) }
                return try prober.merge(namesOfCluster: names, isMember: isMember)
            })
        defer { sharedNames?.stop() }
        process.yaml = { $0.yaml(probing: prober.plan) }
        process.onReady = {
            prober.beginSaving()
            // In a task of its own, because it is slow in debug builds.
            Task.detached { for sentence in effective.configuration.timeoutForecast { logger.info("\(sentence)") } }
        }
        process.onReload = { configuration in
            try prober.follow(configuration.readProbes().plan(warning: logger))
            probed.note(prober.plan)
            sharedNames?.exchangeSoon()
        }
        // What the prober says after the detector has ended is not heard.
        try await process.run(with: prober.source, endingLast: prober)
    }

    /// Fails if a key or a role file cannot be used.
    private func checkSecurity(of configuration: ServiceConfiguration) throws {
        // With listen, the start makes a missing key.
        if !isCheckBeforeReload, configuration.security.listen == nil || configuration.security.key != nil {
            _ = try AccessControl(configuration.security, logger: configuration.log.format.logger(label: "phi.detect"))
        }
        let roles = try configuration.security.roles.map(RoleFolder.init)
        for warning in roles?.warnings(at: .now, nodes: configuration.expected) ?? [] {
            Console.note("phi: \(warning)")
        }
    }

    /// Fails if a folder that the detector writes to cannot be used.
    private func checkFolders(of configuration: ServiceConfiguration) throws {
        let folders = [("state", configuration.state), ("record.folder", configuration.record?.folder)]
        var isRefused = false
        for case (let key, let path?) in folders {
            guard let obstacle = OutputFile.obstacle(to: path) else { continue }
            Console.note("phi: \(key): \(obstacle)\(key == "state" ? "; \(adviceOnStateDirectory)" : "")")
            // The detector starts on a full disk.
            if obstacle.code != ENOSPC, obstacle.code != EDQUOT { isRefused = true }
        }
        if isRefused { throw ExitCode(2) }
    }

}
