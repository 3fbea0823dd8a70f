import PhiAccrual
import PhiPlainText
import PhiProbes

/// What a prober does, as people write it: a list of targets, a manifest of Kubernetes, or URLs.
package struct ProbeFile: Hashable, Sendable {
    package var plan = ProbePlan()
    /// What is skipped or cannot work, one sentence each.
    package private(set) var warnings: [String] = []

    /// Maximum size of a file in bytes.
    package static let maxSize = 10_000_000

    package init(_ plan: ProbePlan = ProbePlan(), warnings: [String] = []) {
        self.plan = plan
        self.warnings = warnings
    }

    /// Reads a list of targets, or a file with the keys `targets`, `name_servers`, and `fixed`.
    /// - Parameter name: The file's name in messages.
    /// - Throws: All mistakes.
    package init(parsing contents: [UInt8], named name: String) throws(InvalidConfiguration) {
        var reader = TargetReader()
        for root in try Self.documents(in: contents, as: .probes, named: name) { reader.read(root) }
        self = try reader.finish()
        guard !plan.isEmpty else {
            throw InvalidConfiguration([.init(.line(1, of: name), "there is nothing to probe: add a list of URLs")])
        }
    }

    /// Reads the probes of all containers in a manifest. A probe that cannot be used gives a warning.
    /// - Parameters:
    ///   - host: The address of the pods. Nil: that of each pod in a list, or else 127.0.0.1.
    ///   - group: Nil: the name of each pod or workload.
    /// - Throws: If the file is not YAML, or no probe can be used.
    package init(
        parsingManifest contents: [UInt8], named name: String, host: String?, group: String?
    ) throws(InvalidConfiguration) {
        var reader = ManifestReader(host: host, group: group)
        reader.read(try Self.documents(in: contents, as: .manifest, named: name))
        guard !reader.targets.isEmpty else {
            let sentence =
                "there is nothing to probe: no container has a livenessProbe or readinessProbe that Phi can use"
            throw InvalidConfiguration([.init(.line(1, of: name), sentence)] + reader.warnings)
        }
        (plan.targets, warnings) = (reader.targets, reader.warnings.map(\.description))
    }

    package init(ofURLs targets: [ProbeTarget]) { add(urls: targets) }

    /// Adds URLs without stated names. They get the names that a prober without a history gives them.
    mutating func add(urls targets: [ProbeTarget]) {
        var known: Set<ProbeTarget> = []
        for var target in targets {
            guard known.insert(target).inserted else {
                warnings.append("\(target.description(of: target.probe.check)) is given twice, and is probed once")
                continue
            }
            target.defaultName = target.identity.name
            plan.targets.append(target)
        }
        var history = NameHistory()
        plan = history.name(plan)
        warnings += plan.targets.compactMap { target in
            guard let host = target.host(of: target.probe.check), let advice = Punycode.advice(on: host) else {
                return nil
            }
            return "DNS cannot know the host \(host.escapingControls): \(advice)"
        }
    }

    /// Makes a document of each object in a stream of JSON, as `jq '.items[]'` writes it and `kubectl` reads it. Lines keep their numbers.
    private static func separatingObjects(in text: [UInt8]) -> [UInt8] {
        let (open, close) = (UInt8(ascii: "{"), UInt8(ascii: "}"))
        guard text.first == open else { return text }
        var (bytes, lastVisible) = ([UInt8](), open)
        for byte in text {
            if byte == open, lastVisible == close, bytes.last == UInt8(ascii: "\n") { bytes += "--- ".utf8 }
            bytes.append(byte)
            if byte > UInt8(ascii: " ") { lastVisible = byte }
        }
        return bytes
    }

    private static func documents(
        in contents: [UInt8], as dialect: YAMLReader.Dialect, named name: String
    ) throws(InvalidConfiguration) -> [RawValue] {
        let text = separatingObjects(in: TextDecoder.text(of: contents))
        do throws(UnreadableYAML) {
            return try YAMLReader.documents(in: text, as: dialect) { .line($0, of: name) }.filter { !$0.isNothing }
        } catch {
            let isTemplate = dialect == .manifest && text.contains("{{".utf8)
            let advice = isTemplate ? "; if this is a template, render it first, as with 'helm template'" : ""
            throw InvalidConfiguration([.init(error.problem.location, error.problem.sentence + advice)])
        }
    }
}
