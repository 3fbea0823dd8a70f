import PhiAccrual
import PhiProbes

/// Reads probes in the syntax of Kubernetes, where a key without a value is the same as none. It goes on after a mistake.
struct ProbeReader {
    private(set) var problems: [ConfigurationProblem] = []
    /// They are mistakes in Phi's own files. A manifest may be for a later Kubernetes.
    private(set) var unknownKeys: [ConfigurationProblem] = []

    mutating func report(_ location: SourceLocation, _ sentence: String) {
        problems.append(ConfigurationProblem(location, sentence))
    }

    // MARK: Values

    /// Whether the value is a mapping. Notes its unknown keys.
    @discardableResult
    mutating func check(_ value: RawValue, _ what: String, keys: [String]) -> Bool {
        guard let entries = value.entries else {
            report(value.location, "\(what) must be a mapping with keys such as \(keys[0]), found \(value.shape)")
            return false
        }
        for entry in entries where !keys.contains(entry.key) {
            let (key, suggestion) = (entry.key.escapingControls, entry.key.suggestion(from: keys))
            unknownKeys.append(ConfigurationProblem(entry.location, "unknown key \"\(key)\" in \(what): \(suggestion)"))
        }
        return true
    }

    mutating func items(_ value: RawValue?, _ what: String) -> [RawValue] {
        guard let value else { return [] }
        if value.items == nil { report(value.location, "\(what) must be a list, found \(value.shape)") }
        return value.items ?? []
    }

    mutating func text(_ value: RawValue?, _ what: String) -> String? {
        guard let value else { return nil }
        if value.string == nil { report(value.location, "\(what) must be a text, found \(value.kind)") }
        return value.string
    }

    mutating func flag(_ value: RawValue?, _ what: String) -> Bool? {
        guard let value else { return nil }
        if let flag = value.string?.asFlag { return flag }
        report(value.location, "\(what) must be true or false, found \(value.kind)")
        return nil
    }

    mutating func number<Number: Comparable & LosslessStringConvertible>(
        _ value: RawValue?, _ what: String, in range: ClosedRange<Number>
    ) -> Number? {
        guard let value else { return nil }
        if let number = value.string.flatMap(Number.init), range.contains(number) { return number }
        report(
            value.location,
            "\(what) must be a number from \(range.lowerBound) to \(range.upperBound), found \(value.kind)")
        return nil
    }

    // MARK: Probes

    private static let handlers = ["httpGet", "tcpSocket", "exec", "grpc"]
    private static let probeKeys =
        handlers + [
            "initialDelaySeconds", "periodSeconds", "timeoutSeconds", "failureThreshold", "successThreshold",
            "terminationGracePeriodSeconds",
        ]

    /// - Parameters:
    ///   - kind: The key of the probe, such as `livenessProbe`.
    ///   - owner: A container or a target.
    mutating func probe(_ kind: String, of owner: RawValue) -> Probe? {
        guard let value = owner[kind], check(value, kind, keys: Self.probeKeys) else { return nil }
        let handlers = Self.handlers.filter { value[$0] != nil }
        guard handlers.count == 1, let handler = value[handlers[0]] else {
            report(
                value.location,
                handlers.isEmpty
                    ? "\(kind) says not what to do: add httpGet, tcpSocket, grpc, or exec"
                    : "\(kind) has \(handlers.joined(separator: " and ")): leave all but one out")
            return nil
        }
        let check =
            switch handlers[0] {
            case "httpGet": httpCheck(handler, of: owner)
            case "tcpSocket": tcpCheck(handler, of: owner)
            case "grpc": grpcCheck(handler, of: owner)
            default: execCheck(handler)
            }
        guard let check else { return nil }
        var probe = Probe(check)
        // As in Kubernetes, 0 stands for the default. Decimals are ours.
        func seconds(_ key: String, _ reader: inout Self, upTo limit: Double = 86_400) -> Duration? {
            reader.number(value[key], key, in: 0...limit).flatMap {
                $0 > 0 ? .nanoseconds(Int64(saturating: $0 * 1e9)) : nil
            }
        }
        probe.initialDelay = seconds("initialDelaySeconds", &self, upTo: Double(Int32.max)) ?? .zero
        probe.period = max(.milliseconds(10), seconds("periodSeconds", &self) ?? probe.period)
        probe.timeout = max(.milliseconds(1), seconds("timeoutSeconds", &self) ?? probe.timeout)
        if let count = number(value["failureThreshold"], "failureThreshold", in: 0...Int(Int32.max)), count > 0 {
            probe.failureThreshold = count
        }
        if let count = number(value["successThreshold"], "successThreshold", in: 0...1_000_000), count > 0 {
            probe.successThreshold = count
        }
        if probe.successThreshold > 1, kind != "readinessProbe" {
            report(
                value["successThreshold"]?.location ?? value.location,
                "successThreshold of a \(kind) must be 1, as in Kubernetes")
        }
        return probe
    }

    private mutating func httpCheck(_ value: RawValue, of owner: RawValue) -> Probe.Check? {
        guard check(value, "httpGet", keys: ["port", "path", "host", "scheme", "httpHeaders", "verify"]),
            let port = port(in: value, of: owner)
        else { return nil }
        var check = HTTPCheck(port: port)
        (check.host, check.verifies) = (host(value["host"], "host"), flag(value["verify"], "verify") ?? false)
        if let path = text(value["path"], "path") { check.path = path.hasPrefix("/") ? path : "/" + path }
        if let scheme = text(value["scheme"], "scheme") {
            if !["", "HTTP", "HTTPS"].contains(scheme.uppercased()) {
                report(value.location, "scheme must be HTTP or HTTPS, found \"\(scheme.escapingControls)\"")
            }
            check.isSecure = scheme.uppercased() == "HTTPS"
        }
        for header in items(value["httpHeaders"], "httpHeaders") {
            guard self.check(header, "a header", keys: ["name", "value"]), let name = text(header["name"], "name")
            else { continue }
            if let header = self.header(name: name, value: header["value"]?.string ?? "", at: header.location) {
                check.headers.append(header)
            }
        }
        return .http(check)
    }

    mutating func header(name: String, value: String, at location: SourceLocation) -> HTTPCheck.Header? {
        guard !name.isEmpty, !(name + value).contains(where: \.isNewline), !name.contains(":") else {
            report(location, "a header has a name without ':', and no line breaks")
            return nil
        }
        return HTTPCheck.Header(name: name, value: value)
    }

    private mutating func tcpCheck(_ value: RawValue, of owner: RawValue) -> Probe.Check? {
        guard check(value, "tcpSocket", keys: ["port", "host", "send", "expect"]), let port = port(in: value, of: owner)
        else { return nil }
        var check = TCPCheck(port: port)
        check.host = host(value["host"], "host")
        return readDialogue(in: value, of: "tcpSocket", into: &check) ? .tcp(check) : nil
    }

    static let maxExpectedBytes = 1024

    /// Reads `send` and `expect`. Returns whether they are usable.
    mutating func readDialogue(in value: RawValue, of subject: String, into check: inout TCPCheck) -> Bool {
        (check.send, check.expect) = (text(value["send"], "send") ?? "", text(value["expect"], "expect") ?? "")
        if !check.send.isEmpty, check.expect.isEmpty {
            report(value.location, "\(subject) sends something, but expects no answer: add 'expect'")
        }
        guard check.send.utf8.count <= 4096, check.expect.utf8.count <= Self.maxExpectedBytes else {
            report(value.location, "'send' may have 4096 bytes, and 'expect' \(Self.maxExpectedBytes)")
            return false
        }
        return true
    }

    private mutating func grpcCheck(_ value: RawValue, of owner: RawValue) -> Probe.Check? {
        guard check(value, "grpc", keys: ["port", "service"]), let port = port(in: value, of: owner) else { return nil }
        var check = GRPCCheck(port: port)
        check.service = text(value["service"], "service") ?? ""
        return .grpc(check)
    }

    private mutating func execCheck(_ value: RawValue) -> Probe.Check? {
        guard check(value, "exec", keys: ["command"]) else { return nil }
        let arguments = items(value["command"], "command").compactMap { $0.isNothing ? "" : text($0, "an argument") }
        guard let program = arguments.first, !program.isEmpty else {
            report(value.location, "exec needs a command: a list with the program and its arguments")
            return nil
        }
        return .exec(arguments)
    }

    /// A name or an address; nil also for an empty text.
    mutating func host(_ value: RawValue?, _ what: String) -> String? {
        guard let value, let host = text(value, what), !host.isEmpty else { return nil }
        if host.mayBeHost { return host }
        report(
            value.location, "\(what) must be a name or an address, found \"\(host.hidingPassword.escapingControls)\"")
        return nil
    }

    /// A name stands for the first port of the container that has it.
    private mutating func port(in handler: RawValue, of owner: RawValue) -> UInt16? {
        guard let value = handler["port"], let text = value.string else {
            report(handler["port"]?.location ?? handler.location, "the port is missing: add 'port', from 1 to 65535")
            return nil
        }
        let named = owner["ports"]?.items?.first { $0["name"]?.string == text }?["containerPort"]?.string
        if let port = UInt16(named ?? text), port > 0 { return port }
        report(
            value.location,
            "port must be a number from 1 to 65535, or the name of a port of the container, found \(value.kind)")
        return nil
    }
}

extension RawValue {
    /// Like `kind`, but it repeats no text, which may be a command or a header with a password.
    var shape: String { string == nil ? kind : "a text" }
}
