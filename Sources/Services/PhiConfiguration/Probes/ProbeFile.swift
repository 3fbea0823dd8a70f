import Probes

/// What a prober does, as written in a file: a list of targets, or a manifest of Kubernetes.
package enum ProbeFile {
    /// Reads a file with the keys `targets` and `name_servers`.
    /// - Parameter name: The file's name in messages.
    /// - Throws: `InvalidConfiguration` with all mistakes.
    package static func plan(parsing text: String, file name: String) throws(InvalidConfiguration) -> ProbePlan {
        var reader = ProbeReader()
        let plan = reader.documents(in: text, file: name).reduce(into: ProbePlan()) { plan, root in
            reader.read(root, into: &plan)
        }
        return try reader.checked(plan, file: name)
    }

    /// Reads the probes of the containers in a manifest: of a pod, or of what has a template for pods.
    /// - Parameters:
    ///   - host: The address of the pod, for probes that name no host.
    ///   - group: Nil: the name of the pod.
    package static func plan(
        parsingManifest text: String, file name: String, host: String, group: String?
    ) throws(InvalidConfiguration) -> ProbePlan {
        var reader = ProbeReader()
        let plan = reader.documents(in: text, file: name).reduce(into: ProbePlan()) { plan, root in
            plan.targets += reader.containers(of: root, host: host, group: group)
        }
        return try reader.checked(plan, file: name)
    }
}

extension ProbeReader {
    fileprivate mutating func documents(in text: String, file: String) -> [RawValue] {
        var documents: [RawValue] = []
        var (line, first) = (0, 0)
        var part = ""
        func parse(_ problems: inout [ConfigurationProblem]) {
            do throws(UnreadableYAML) {
                let first = first
                let root = try RawValue(yaml: part) { .line($0 + first, of: file) }
                if case .nothing = root.content { return }
                documents.append(root)
            } catch { problems.append(error.problem) }
        }
        for text in text.split(separator: "\n", omittingEmptySubsequences: false) {
            line += 1
            if text.hasPrefix("---") {
                parse(&problems)
                (part, first) = ("", line)
            } else {
                part += text + "\n"
            }
        }
        parse(&problems)
        return documents
    }

    fileprivate mutating func checked(_ plan: ProbePlan, file: String) throws(InvalidConfiguration) -> ProbePlan {
        if problems.isEmpty, plan.targets.isEmpty, plan.discoveries.isEmpty {
            report(.line(1, of: file), "there is nothing to probe: add targets with a livenessProbe")
        }
        var seen: Set<String> = []
        for target in plan.targets where !seen.insert("\(target.identity)").inserted {
            report(.line(1, of: file), "two targets are called \(target.identity): give each its own name with 'node'")
        }
        guard problems.isEmpty else { throw InvalidConfiguration(problems) }
        return plan
    }
}
