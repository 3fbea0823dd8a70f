import PhiAccrual
import PhiProbes

/// Finds the probes that kubelet would run in the objects of a manifest. It skips what Phi cannot use, with a warning.
struct ManifestReader {
    private(set) var targets: [ProbeTarget] = []
    private(set) var warnings: [ConfigurationProblem] = []
    private let host: String?
    private let group: String?
    private var names = TargetNames()
    private var expansionBudget = ContainerVariables.budget

    /// A pod, or anything with templates for pods.
    private struct Workload {
        let value: RawValue
        let name: String
        let namespace: String
        /// Of a pod in a list. A single pod often stands for its successors, or is reached through a forwarded port.
        let address: String?
        let isListed: Bool

        init(_ value: RawValue, isListed: Bool) {
            func text(_ key: String) -> String? {
                value["metadata"]?[key]?.string.map { TargetNames.fitting($0.escapingControls) }
            }
            (self.value, self.isListed) = (value, isListed)
            (name, namespace) = (text("name") ?? text("generateName") ?? "pod", text("namespace") ?? "default")
            address = isListed ? value["status"]?["podIP"]?.string : nil
        }
    }

    private static let kinds = ["livenessProbe", "readinessProbe"]

    init(host: String?, group: String?) { (self.host, self.group) = (host, group) }

    mutating func read(_ documents: [RawValue]) {
        let workloads = documents.flatMap { Self.workloads(in: $0, isListed: false) }
        let needsAddress = host == nil && workloads.contains { $0.address != nil }
        for workload in workloads {
            let containers = Self.containers(in: workload.value).filter { container, _ in
                (Self.kinds + ["startupProbe"]).contains { container[$0] != nil }
            }
            guard !containers.isEmpty else { continue }
            let phase = workload.value["status"]?["phase"]?.string
            if phase == "Succeeded" || phase == "Failed" {
                skip(workload.name, at: workload.value.location, "the pod has ended")
            } else if needsAddress, workload.address == nil {
                skip(workload.name, at: workload.value.location, "unlike the pods of the list, it has no address")
            } else if host == nil, workload.isListed, phase == "Pending", workload.address == nil {
                skip(workload.name, at: workload.value.location, "the pod has no address yet")
            } else {
                for (container, isProbed) in containers { read(container, isProbed: isProbed, of: workload) }
            }
        }
    }

    /// The object itself, or those in a list.
    private static func workloads(in value: RawValue, isListed: Bool) -> [Workload] {
        guard let items = value.items ?? value["items"]?.items else { return [Workload(value, isListed: isListed)] }
        return items.flatMap { workloads(in: $0, isListed: true) }
    }

    /// The containers of all specifications of pods, however deep: custom resources have them in many places.
    /// Of the init containers, kubelet probes only sidecars.
    private static func containers(in value: RawValue) -> [(value: RawValue, isProbed: Bool)] {
        if let containers = value["containers"]?.items {
            let initial = value["initContainers"]?.items ?? []
            return containers.map { ($0, true) } + initial.map { ($0, $0["restartPolicy"]?.string == "Always") }
        }
        let parts = value.items ?? value.entries?.filter { $0.key != "metadata" && $0.key != "status" }.map(\.value)
        return parts?.flatMap(containers) ?? []
    }

    private mutating func read(_ container: RawValue, isProbed: Bool, of workload: Workload) {
        let name = TargetNames.fitting(container["name"]?.string?.escapingControls ?? "container")
        let (title, kinds) = ("\(workload.name)/\(name)", Self.kinds.filter { container[$0] != nil })
        guard isProbed else {
            return skip(title, at: container.location, "an init container is probed only with restartPolicy: Always")
        }
        guard !kinds.isEmpty else {
            return skip(title, at: container.location, "it has only a startupProbe, which ends at its first success")
        }
        let startup = probe("startupProbe", of: container, title, in: workload)
        for kind in kinds {
            guard let probe = probe(kind, of: container, title, in: workload) else { continue }
            let (group, suffix) = (group ?? workload.name, kind == kinds[0] ? "" : ".ready")
            let qualifier = self.group == nil ? workload.namespace : workload.name
            let claimed = names.claim([name, "\(qualifier).\(name)"], suffix: suffix, in: group)
            do throws(InvalidName) {
                let identity = try NodeIdentity(group: group, name: claimed)
                if claimed != name + suffix {
                    let reason = (name + suffix).utf8.count > 64 ? "is too long" : "is taken"
                    warn(
                        at: container.location,
                        "the \(kind) of \(title) is called \(identity), because \(group)/\(name)\(suffix) \(reason)")
                }
                var target = ProbeTarget(
                    identity: identity, host: host ?? workload.address ?? "127.0.0.1", probe: probe)
                (target.startup, target.isReadiness) = (startup, kind == "readinessProbe")
                targets.append(target)
            } catch { return skip(title, at: container.location, "\(error)") }
        }
    }

    private mutating func probe(_ kind: String, of container: RawValue, _ title: String, in workload: Workload)
        -> Probe?
    {
        var reader = ProbeReader()
        let (probe, subject) = (reader.probe(kind, of: container), "the \(kind) of \(title)")
        for key in reader.unknownKeys { warn(at: key.location, "ignored in \(title): \(key.sentence)") }
        if let problem = reader.problems.first { skip(subject, at: problem.location, problem.sentence) }
        guard var probe, reader.problems.isEmpty else { return nil }
        let location = container[kind]?.location ?? container.location
        // It would answer for this machine, and whoever can create a pod would choose what runs here.
        if host == nil, let address = workload.address, !Self.isLoopback(address), Self.isLocal(probe.check) {
            skip(subject, at: location, "it works only on the machine of the pod; there, add --host")
            return nil
        }
        guard case .exec(let command) = probe.check else { return probe }
        guard let call = ContainerVariables(container).call(command, budget: &expansionBudget) else {
            skip(subject, at: location, "its command is too long with its variables replaced")
            return nil
        }
        if !call.unknown.isEmpty {
            let names = call.unknown.joined(separator: ", ")
            warn(at: location, "\(subject) uses \(names) from valueFrom: set that in the environment of the prober")
        }
        probe.check = .exec(call.command)
        return probe
    }

    /// Whether a check asks the machine on which it runs.
    private static func isLocal(_ check: Probe.Check) -> Bool {
        switch check {
        case .exec: true
        case .http(let check): check.host.map(isLoopback) ?? false
        case .tcp(let check): check.host.map(isLoopback) ?? false
        case .grpc: false
        }
    }

    private static func isLoopback(_ host: String) -> Bool {
        host.hasPrefix("127.") || ["localhost", "::1", "0.0.0.0", "::"].contains(host.lowercased())
    }

    private mutating func skip(_ subject: String, at location: SourceLocation, _ reason: String) {
        warn(at: location, "skipped \(subject): \(reason)")
    }

    private mutating func warn(at location: SourceLocation, _ sentence: String) {
        warnings.append(ConfigurationProblem(location, sentence))
    }
}
