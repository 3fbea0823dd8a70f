import PhiAccrual
import Probes

/// Reads targets and their probes. It goes on after a mistake, so that one run shows all of them.
struct ProbeReader {
    var problems: [ConfigurationProblem] = []

    mutating func report(_ location: SourceLocation, _ sentence: String) {
        problems.append(ConfigurationProblem(location, sentence))
    }

    // MARK: Values

    /// The entries of a mapping by key. Reports unknown keys.
    mutating func fields(_ value: RawValue, _ what: String, known: [String]) -> [String: RawValue] {
        guard case .mapping(let entries) = value.content else {
            report(value.location, "\(what) must be a mapping with keys such as \(known[0]), found \(value.kind)")
            return [:]
        }
        for entry in entries where !known.contains(entry.key) {
            let (key, suggestion) = (entry.key.escapingControls, entry.key.suggestion(from: known))
            report(entry.location, "unknown key \"\(key)\" in \(what): \(suggestion)")
        }
        return Dictionary(entries.map { ($0.key, $0.value) }) { first, _ in first }
    }

    mutating func items(_ value: RawValue, _ what: String) -> [RawValue] {
        if case .list(let items) = value.content { return items }
        report(value.location, "\(what) must be a list, found \(value.kind)")
        return []
    }

    mutating func text(_ value: RawValue, _ what: String) -> String? {
        if case .text(let text) = value.content { return text }
        report(value.location, "\(what) must be a text, found \(value.kind)")
        return nil
    }

    private mutating func number<Number: Comparable & LosslessStringConvertible>(
        _ value: RawValue?, _ what: String, in range: ClosedRange<Number>
    ) -> Number? {
        guard let value else { return nil }
        if case .text(let text) = value.content, let number = Number(text), range.contains(number) { return number }
        report(
            value.location,
            "\(what) must be a number from \(range.lowerBound) to \(range.upperBound), found \(value.kind)")
        return nil
    }

    // MARK: Targets

    private static let targetKeys = [
        "node", "group", "labels", "host", "dns", "srv", "livenessProbe", "readinessProbe", "startupProbe",
    ]

    /// Reads one document of a file.
    mutating func read(_ root: RawValue, into plan: inout ProbePlan) {
        let fields = fields(root, "the file", known: ["targets", "name_servers", "fixed"])
        if let isFixed = fields["fixed"].flatMap({ text($0, "fixed") }) {
            if isFixed != "true", isFixed != "false" { report(root.location, "fixed must be true or false") }
            plan.mode = isFixed == "true" ? .fixed : .adaptive
        }
        for server in fields["name_servers"].map({ items($0, "name_servers") }) ?? [] {
            if let text = text(server, "a name server") { plan.nameServers.append(text) }
        }
        for item in fields["targets"].map({ items($0, "targets") }) ?? [] { readTarget(item, into: &plan) }
    }

    private mutating func readTarget(_ item: RawValue, into plan: inout ProbePlan) {
        let fields = fields(item, "a target", known: Self.targetKeys)
        func text(_ key: String, _ reader: inout Self) -> String? {
            fields[key].flatMap { reader.text($0, "\"\(key)\"") }
        }
        let places = ["host", "dns", "srv"].filter { fields[$0] != nil }
        if places.count > 1 {
            return report(
                item.location, "a target has only one of \(places.joined(separator: ", ")): leave the others out")
        }
        let queries = [
            text("dns", &self).map(ProbeDiscovery.Query.addresses),
            text("srv", &self).map(ProbeDiscovery.Query.services),
        ].compactMap(\.self)
        let host = text("host", &self) ?? "127.0.0.1"
        let (group, name) = (text("group", &self) ?? "probes", text("node", &self))
        if ["livenessProbe", "readinessProbe", "startupProbe"].allSatisfy({ fields[$0] == nil }) {
            report(item.location, "a target says not how to probe it: add a livenessProbe")
        }
        let labels = fields["labels"].map { pairs($0, "labels") } ?? []
        for var target in probes(fields, at: item.location, ports: [:], host: host, group: group, name: name) {
            for (label, value) in labels { target.labels[label] = value }
            if let query = queries.first {
                plan.discoveries.append(ProbeDiscovery(query: query, template: target))
            } else {
                plan.targets.append(target)
            }
        }
    }

    private mutating func pairs(_ value: RawValue, _ what: String) -> [(String, String)] {
        guard case .mapping(let entries) = value.content else {
            report(value.location, "\(what) must be a mapping such as {zone: eu-1}, found \(value.kind)")
            return []
        }
        return entries.compactMap { entry in
            text(entry.value, "the label \"\(entry.key.escapingControls)\"").map { (entry.key, $0) }
        }
    }

    /// The targets of a container, or of an item of a file: one for its liveness probe, and one for its readiness probe.
    /// - Parameter ports: Numbers by name.
    private mutating func probes(
        _ fields: [String: RawValue], at location: SourceLocation, ports: [String: UInt16], host: String,
        group: String, name: String?
    ) -> [ProbeTarget] {
        let startup = fields["startupProbe"].flatMap { probe($0, "startupProbe", ports: ports) }
        var targets: [ProbeTarget] = []
        for kind in ["livenessProbe", "readinessProbe"] {
            guard let value = fields[kind] else { continue }
            guard let probe = probe(value, kind, ports: ports) else { return targets }
            var name = name ?? probe.check.port.map { "\(host):\($0)" } ?? host
            if !targets.isEmpty { name += ".ready" }
            do throws(InvalidName) {
                var target = ProbeTarget(identity: try NodeIdentity(group: group, name: name), host: host, probe: probe)
                (target.startup, target.isReadiness) = (startup, kind == "readinessProbe")
                targets.append(target)
            } catch { report(location, "\(error)") }
        }
        if fields["livenessProbe"] == nil, fields["readinessProbe"] == nil, fields["startupProbe"] != nil {
            report(location, "a startupProbe needs a livenessProbe or a readinessProbe that follows it")
        }
        return targets
    }

    // MARK: Manifests

    /// The targets in one document of a manifest; none in that of a service and the like. Only the keys of probes are checked.
    mutating func containers(of root: RawValue, host: String, group: String?) -> [ProbeTarget] {
        let pod = root["spec"]?["template"] ?? root
        guard case .list(let containers) = pod["spec"]?["containers"]?.content else {
            return []
        }
        let name = group ?? root["metadata"]?["name"]?.string ?? "pod"
        return containers.flatMap { container in
            guard case .mapping(let entries) = container.content else { return [ProbeTarget]() }
            var ports: [String: UInt16] = [:]
            if case .list(let items) = container["ports"]?.content {
                for item in items {
                    guard let name = item["name"]?.string, let port = item["containerPort"]?.string.flatMap(UInt16.init)
                    else { continue }
                    ports[name] = port
                }
            }
            return probes(
                Dictionary(entries.map { ($0.key, $0.value) }) { first, _ in first }, at: container.location,
                ports: ports, host: host, group: name, name: container["name"]?.string ?? "container")
        }
    }

    // MARK: Probes

    private static let probeKeys = [
        "httpGet", "tcpSocket", "exec", "grpc", "initialDelaySeconds", "periodSeconds", "timeoutSeconds",
        "failureThreshold", "successThreshold", "terminationGracePeriodSeconds",
    ]

    private mutating func probe(_ value: RawValue, _ kind: String, ports: [String: UInt16]) -> Probe? {
        let fields = fields(value, kind, known: Self.probeKeys)
        guard !fields.isEmpty else { return nil }
        let kinds = ["httpGet", "tcpSocket", "exec", "grpc"].filter { fields[$0] != nil }
        guard kinds.count == 1 else {
            report(
                value.location,
                kinds.isEmpty
                    ? "\(kind) says not what to do: add httpGet, tcpSocket, or exec"
                    : "\(kind) has \(kinds.joined(separator: " and ")): leave all but one out")
            return nil
        }
        guard let check = check(kinds[0], fields[kinds[0]] ?? value, ports: ports) else { return nil }
        var probe = Probe(check)
        let day = 86_400.0
        // As in Kubernetes, 0 stands for the default. Decimals are ours.
        func seconds(_ key: String, _ reader: inout Self) -> Duration? {
            reader.number(fields[key], key, in: 0...day).flatMap {
                $0 > 0 ? .nanoseconds(Int64(saturating: $0 * 1e9)) : nil
            }
        }
        probe.initialDelay = seconds("initialDelaySeconds", &self) ?? .zero
        probe.period = max(.milliseconds(10), seconds("periodSeconds", &self) ?? probe.period)
        probe.timeout = max(.milliseconds(1), seconds("timeoutSeconds", &self) ?? probe.timeout)
        if let count = number(fields["failureThreshold"], "failureThreshold", in: 0...1_000_000), count > 0 {
            probe.failureThreshold = count
        }
        if let count = number(fields["successThreshold"], "successThreshold", in: 0...1_000_000), count > 0 {
            probe.successThreshold = count
        }
        if probe.successThreshold > 1, kind != "readinessProbe" {
            report(
                fields["successThreshold"]?.location ?? value.location,
                "successThreshold of a \(kind) must be 1, as in Kubernetes")
        }
        return probe
    }

    private mutating func check(_ kind: String, _ value: RawValue, ports: [String: UInt16]) -> Probe.Check? {
        switch kind {
        case "httpGet":
            let fields = fields(value, kind, known: ["port", "path", "host", "scheme", "httpHeaders", "verify"])
            guard let port = port(fields["port"], value.location, ports) else { return nil }
            var check = HTTPCheck(port: port)
            check.host = fields["host"].flatMap { text($0, "host") }
            if let path = fields["path"].flatMap({ text($0, "path") }) { check.path = path }
            if let scheme = fields["scheme"].flatMap({ text($0, "scheme") }) {
                if scheme != "HTTP", scheme != "HTTPS" {
                    report(value.location, "scheme must be HTTP or HTTPS, found \"\(scheme.escapingControls)\"")
                }
                check.isSecure = scheme == "HTTPS"
            }
            if let verifies = fields["verify"].flatMap({ text($0, "verify") }) {
                if verifies != "true", verifies != "false" { report(value.location, "verify must be true or false") }
                check.verifies = verifies == "true"
            }
            for header in fields["httpHeaders"].map({ items($0, "httpHeaders") }) ?? [] {
                let parts = self.fields(header, "a header", known: ["name", "value"])
                guard let name = parts["name"].flatMap({ text($0, "name") }) else { continue }
                let value = parts["value"]?.string ?? ""
                guard !name.isEmpty, !(name + value).contains(where: \.isNewline), !name.contains(":") else {
                    report(header.location, "a header has a name without ':', and no line breaks")
                    continue
                }
                check.headers.append(.init(name: name, value: value))
            }
            return .http(check)
        case "tcpSocket":
            let fields = fields(value, kind, known: ["port", "host", "send", "expect"])
            guard let port = port(fields["port"], value.location, ports) else { return nil }
            var check = TCPCheck(port: port)
            check.host = fields["host"].flatMap { text($0, "host") }
            check.send = fields["send"].flatMap { text($0, "send") } ?? ""
            check.expect = fields["expect"].flatMap { text($0, "expect") } ?? ""
            if !check.send.isEmpty, check.expect.isEmpty {
                report(value.location, "tcpSocket sends something, but expects no answer: add 'expect'")
            }
            guard check.send.utf8.count <= 4096, check.expect.utf8.count <= 1024 else {
                report(value.location, "'send' may have 4096 bytes, and 'expect' 1024")
                return nil
            }
            return .tcp(check)
        case "exec":
            let fields = fields(value, kind, known: ["command"])
            let command = fields["command"].map { items($0, "command") } ?? []
            let arguments = command.compactMap { text($0, "an argument") }
            guard let program = arguments.first, !program.isEmpty else {
                report(value.location, "exec needs a command: a list with the program and its arguments")
                return nil
            }
            return .exec(arguments)
        default:
            report(
                value.location, "grpc is not built in: use exec with grpc_health_probe, as docs/how-to/probe.md shows")
            return nil
        }
    }

    private mutating func port(_ value: RawValue?, _ location: SourceLocation, _ ports: [String: UInt16]) -> UInt16? {
        guard let value, let text = value.string else {
            report(value?.location ?? location, "the port is missing: add 'port', from 1 to 65535")
            return nil
        }
        if let port = UInt16(text) ?? ports[text], port > 0 { return port }
        report(
            value.location,
            "port must be a number from 1 to 65535, or the name of a port of the container, found \(value.kind)")
        return nil
    }
}

extension RawValue {
    /// The value of a key; nil without the key.
    fileprivate subscript(key: String) -> RawValue? {
        guard case .mapping(let entries) = content else { return nil }
        return entries.first { $0.key == key }?.value
    }
    fileprivate var string: String? { if case .text(let text) = content { text } else { nil } }
}
