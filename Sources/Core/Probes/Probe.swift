import PhiAccrual
import PhiHeartbeatFormat

/// How a target is probed. Names, defaults, and meanings are those of `Probe` in the API of Kubernetes (core v1).
package struct Probe: Hashable, Sendable {
    package enum Check: Hashable, Sendable {
        case http(HTTPCheck)
        case tcp(TCPCheck)
        case grpc(GRPCCheck)
        /// A program and its arguments. Exit status 0 is a success.
        case exec([String])
    }
    package var check: Check
    /// For how long failures do not count, from the instant at which the prober takes up the target.
    package var initialDelay: Duration = .zero
    package var period: Duration = .seconds(10)
    /// A probe that takes longer has failed.
    package var timeout: Duration = .seconds(1)
    /// Consecutive failures after which the target has failed; at least 1.
    package var failureThreshold = 3
    /// Consecutive successes after which a failed target works again; at least 1.
    package var successThreshold = 1
    /// Whether it was written as a URL, and not in the syntax of Kubernetes.
    package var isOfURL = false

    /// What a browser's user would wait for a page.
    package static let timeoutOfURL = Duration.seconds(10)

    package init(_ check: Check) { self.check = check }

    /// The outcome when its time has run out. Kubelet's default is short and often unstated, so the reason names that setting.
    package func overtime(_ reason: String) -> ProbeOutcome {
        .unanswered(isOfURL ? reason : "\(reason), as timeoutSeconds says")
    }
}

/// A GET request.
package struct HTTPCheck: Hashable, Sendable {
    package struct Header: Hashable, Sendable {
        package var name: String
        package var value: String
        package init(name: String, value: String) { (self.name, self.value) = (name, value) }
    }
    /// For basic authentication. No way of printing it shows them.
    package struct Credentials: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
        package var user: String
        package var password: String
        package init(user: String, password: String) { (self.user, self.password) = (user, password) }
        package var description: String { "***" }
        package var customMirror: Mirror { Mirror(self, children: []) }
    }
    package var isSecure = false
    package var credentials: Credentials?
    /// Nil: the host of the target.
    package var host: String?
    package var port: UInt16
    /// With the query, if there is one; begins with `/`.
    package var path = "/"
    package var headers: [Header] = []
    /// Whether a certificate must be valid for the host. Kubelet never checks.
    package var verifies = false
    /// The file with the CA certificates for that; nil: those of the system.
    package var caFile: String?
    /// A text that the body must contain; empty: any body will do.
    package var expect = ""
    /// The statuses that are a success, sorted; nil: those from 200 to 399.
    package var statuses: [Int]?
    package var redirects = RedirectRule.withinHost

    package init(port: UInt16) { self.port = port }
}

/// A connection. It is a success when it is established, or when the answer to what was sent contains what is expected.
package struct TCPCheck: Hashable, Sendable {
    /// Nil: the host of the target.
    package var host: String?
    package var port: UInt16
    package var send = ""
    package var expect = ""

    package init(port: UInt16) { self.port = port }
}

/// A call of `grpc.health.v1.Health/Check`, without TLS. The answer `SERVING` is a success.
package struct GRPCCheck: Hashable, Sendable {
    package var port: UInt16
    /// Empty: the server as a whole.
    package var service = ""

    package init(port: UInt16) { self.port = port }
}

/// What is probed, as one node.
package struct ProbeTarget: Hashable, Sendable {
    package var identity: NodeIdentity
    package var labels: [String: String] = [:]
    /// A name or an address, for checks that name no host.
    package var host: String
    package var probe: Probe
    /// Runs before `probe`, until it succeeds.
    package var startup: Probe?
    /// Whether `probe` is a readiness probe. Its initial delay ends when the target is ready.
    package var isReadiness = false
    /// The host and port of a URL that has no stated name; nil for other targets. `NameHistory` derives its name from that.
    package var defaultName: String?

    package init(identity: NodeIdentity, host: String, probe: Probe) {
        (self.identity, self.host, self.probe) = (identity, host, probe)
    }

    /// What is probed, for people. It has no login, long segment of a path, query, or arguments, which may hold secrets. Nil if nothing is probed.
    package var location: String? { location(of: probe.check) }

    func location(of check: Probe.Check) -> String? {
        let server = "\(host(of: check)?.inURL ?? ""):\(check.port ?? 0)"
        return switch check {
        case .http(let check): "\(check.isSecure ? "https" : "http")://\(server)\(check.shownPath)"
        case .tcp: "tcp://\(server)"
        case .grpc: "grpc://\(server)"
        case .exec(let arguments): arguments.first.map { "the command \($0)" }
        }
    }

    /// The host that a check connects to; nil for a program.
    package func host(of check: Probe.Check) -> String? {
        switch check {
        case .http(let check): check.host ?? host
        case .tcp(let check): check.host ?? host
        case .grpc: host
        case .exec: nil
        }
    }
}

/// Targets that DNS lists. They come and go with its answers.
package struct ProbeDiscovery: Hashable, Sendable {
    package enum Query: Hashable, Sendable {
        /// Each address of a name (A and AAAA) is a target.
        case addresses(String)
        /// Each host and port of a service (SRV) is a target.
        case services(String)

        package var name: String {
            switch self {
            case .addresses(let name), .services(let name): name
            }
        }
    }
    package var query: Query
    /// What all its targets share. Their names are their hosts and ports.
    package var template: ProbeTarget

    package init(query: Query, template: ProbeTarget) { (self.query, self.template) = (query, template) }

    /// Maximum number of targets of one name.
    package static let maxTargets = 1000

    /// The target at an address or a host.
    /// - Parameter port: Nil: that of the check.
    /// - Returns: Nil if the host and port are no valid name of a node.
    package func target(at host: String, port: UInt16? = nil) -> ProbeTarget? {
        var target = template
        target.host = host
        if let port {
            target.probe.check.setPort(port)
            target.startup?.check.setPort(port)
        }
        let name = target.probe.check.port.map { "\(host.inURL):\($0)" } ?? host
        // As for a target that is configured: its second node is that of the readiness probe.
        let suffix = template.identity.name.hasSuffix(".ready") ? ".ready" : ""
        guard let identity = try? NodeIdentity(group: template.identity.group, name: name + suffix) else { return nil }
        target.identity = identity
        return target
    }

    /// Stands for the name itself while it lists no target. Nil if the name has characters that no node may have.
    var placeholder: ProbeTarget? {
        let kind = if case .services = query { "srv" } else { "dns" }
        let name = "\(kind):\(query.name)".prefix(bytes: 64)
        return (try? NodeIdentity(group: template.identity.group, name: name)).map { identity in
            var target = ProbeTarget(identity: identity, host: template.host, probe: template.probe)
            (target.labels, target.probe.check) = (template.labels, .exec([]))
            return target
        }
    }
}

extension Probe.Check {
    /// Nil for a program.
    package var port: UInt16? {
        switch self {
        case .http(let check): check.port
        case .tcp(let check): check.port
        case .grpc(let check): check.port
        case .exec: nil
        }
    }

    fileprivate mutating func setPort(_ port: UInt16) {
        switch self {
        case .http(var check):
            check.port = port
            self = .http(check)
        case .tcp(var check):
            check.port = port
            self = .tcp(check)
        case .grpc(var check):
            check.port = port
            self = .grpc(check)
        case .exec: break
        }
    }
}

/// All that one prober does.
package struct ProbePlan: Hashable, Sendable {
    package var targets: [ProbeTarget] = []
    package var discoveries: [ProbeDiscovery] = []
    /// Name servers, such as `127.0.0.1:8600`; empty: those of the system.
    package var nameServers: [String] = []
    package var mode = ProbeRule.Mode.adaptive
    /// The targets of the prober's last run. Those that this plan lacks say goodbye.
    package var formerTargets: [SavedTarget] = []
    package init() {}

    package var isEmpty: Bool { targets.isEmpty && discoveries.isEmpty }
}
