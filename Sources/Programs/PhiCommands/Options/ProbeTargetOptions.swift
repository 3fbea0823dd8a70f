import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiConfiguration
import PhiPlatform
import PhiProbes

/// The options of `phi probe` that say what to probe.
struct ProbeTargetOptions: ParsableArguments {
    @Argument(
        help: ArgumentHelp(
            "What to probe: http://HOST:PORT/PATH, https://HOST:PORT/PATH, tcp://HOST:PORT, or grpc://HOST:PORT/SERVICE.",
            valueName: "url"))
    var urls: [String] = []
    @Option(help: ArgumentHelp("File with targets. docs/reference/probes.md describes it.", valueName: "file"))
    var file: String?
    @Option(
        help: ArgumentHelp(
            "Kubernetes manifest of pods or workloads whose probes are used; '-' is standard input.", valueName: "file")
    )
    var manifest: String?
    @Option(help: "With --manifest: address of the pod (default 127.0.0.1; in a list of pods, that of each).")
    var host: String?
    @Option(help: "Group of the targets (default 'probes'; with --manifest the name in the manifest).")
    var group: String?
    @Option(
        help: ArgumentHelp("Time between probes of the URLs (default 1s).", valueName: "duration"),
        transform: Parsing.duration)
    var every: Duration?
    @Flag(help: "Accept any certificate from the URLs, as 'verify: false' does in a file.")
    var noVerify = false
    @Flag(help: "Suspect a target after 'failureThreshold' failures in a row, as kubelet does.")
    var fixed = false

    func validate() throws {
        guard [!urls.isEmpty, file != nil, manifest != nil].count(where: \.self) == 1 else {
            throw ValidationError("name what to probe: either URLs, or --file, or --manifest")
        }
        guard manifest != nil || host == nil else { throw ValidationError("--host needs --manifest") }
        if let host, !host.mayBeHost {
            throw ValidationError("--host must be a name or an address, found \"\(host.hidingPassword)\"")
        }
        if let url = file ?? manifest, url.hasPrefix("http://") || url.hasPrefix("https://") {
            throw ValidationError("\"\(url.hidingPassword)\" is a URL, not a file: download it first")
        }
        guard file == nil || group == nil else {
            throw ValidationError("--group cannot be combined with --file: write the group into the file")
        }
        guard !urls.isEmpty || every == nil else {
            throw ValidationError("--every needs URLs: write 'every' or 'periodSeconds' into the file")
        }
        guard !urls.isEmpty || !noVerify else {
            throw ValidationError("--no-verify needs URLs: write 'verify: false' into the file")
        }
        _ = try Parsing.explained { try targetsOfURLs }
    }

    /// - Throws: `InvalidConfiguration`, or the error that occurred when a file was read.
    func read() throws -> ProbeFile {
        var targets: ProbeFile
        if let file {
            targets = try ProbeFile.read(file)
        } else if let manifest {
            let path = manifest == "-" ? "/dev/stdin" : manifest.expandingHome
            let contents = try InputFile.contents(ofFile: path, upTo: ProbeFile.maxSize)
            targets = try ProbeFile(parsingManifest: contents, named: path, host: host, group: group)
        } else {
            targets = ProbeFile(ofURLs: try targetsOfURLs)
        }
        if fixed { targets.plan.mode = .fixed }
        return targets
    }

    private var targetsOfURLs: [ProbeTarget] {
        get throws {
            try urls.map { url in
                var target = try ProbeTarget(url: url, group: group ?? "probes")
                target.probe.period = every ?? .seconds(1)
                if fixed { target.probe.timeout = min(.seconds(1), target.probe.period) }
                if noVerify, case .http(var check) = target.probe.check {
                    check.verifies = false
                    target.probe.check = .http(check)
                }
                return target
            }
        }
    }
}

extension ProbeFile {
    /// Reads a file with targets.
    static func read(_ path: String) throws -> ProbeFile {
        try ProbeFile(parsing: InputFile.contents(ofFile: path.expandingHome, upTo: maxSize), named: path)
    }
}

extension ServiceConfiguration {
    /// The targets that the detector probes. A file is read anew.
    func readProbes() throws -> ProbeFile {
        switch probe {
        case nil: ProbeFile()
        case .file(let path): try ProbeFile.read(path)
        case .list(let list): list
        }
    }
}

extension ProbePlan {
    /// One line for each target, and for each name in DNS. It has nothing that may hold a password.
    var table: [String] {
        func row(_ name: String, _ target: ProbeTarget) -> [String] {
            let probe = target.probe
            return [
                name, target.description(of: probe.check), probe.period.notation, probe.timeout.notation,
                "\(probe.failureThreshold)", target.startup.map { target.description(of: $0.check) } ?? "-",
            ]
        }
        let discovered = discoveries.map { discovery in
            var template = discovery.template
            template.host = discovery.query.name
            let source = if case .addresses = discovery.query { "dns" } else { "srv" }
            return row("\(template.identity.group)/* (\(source))", template)
        }
        let heads = ["NODE", "PROBE", "EVERY", "TIMEOUT", "FAILURES", "STARTUP"]
        return aligned([heads] + targets.map { row("\($0.identity)", $0) } + discovered)
    }
}
