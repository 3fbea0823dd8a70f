import PhiAccrual

/// How a target is probed. Names, defaults, and meanings are those of `Probe` in the API of Kubernetes (core v1).
package struct Probe: Hashable, Sendable {
    package enum Check: Hashable, Sendable {
        case http(HTTPCheck)
        case tcp(TCPCheck)
        /// A program and its arguments. Exit status 0 is a success.
        case exec([String])
    }
    package var check: Check
    /// Time from the start of the prober to the first probe.
    package var initialDelay: Duration = .zero
    package var period: Duration = .seconds(10)
    /// A probe that takes longer has failed.
    package var timeout: Duration = .seconds(1)
    /// Consecutive failures after which the target has failed; at least 1.
    package var failureThreshold = 3
    /// Consecutive successes after which a failed target works again; at least 1.
    package var successThreshold = 1

    package init(_ check: Check) { self.check = check }
}

/// A GET request. A status from 200 to 399 is a success.
package struct HTTPCheck: Hashable, Sendable {
    package struct Header: Hashable, Sendable {
        package var name: String
        package var value: String
        package init(name: String, value: String) { (self.name, self.value) = (name, value) }
    }
    package var isSecure = false
    /// Nil: the host of the target.
    package var host: String?
    package var port: UInt16
    /// With the query, if there is one; begins with `/`.
    package var path = "/"
    package var headers: [Header] = []
    /// Whether a certificate must be valid for the host. Kubelet never checks.
    package var verifies = false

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

/// What is probed, as one node.
package struct ProbeTarget: Hashable, Sendable {
    package var identity: NodeIdentity
    package var labels: [String: String] = [:]
    /// A name or an address, for checks that name no host.
    package var host: String
    package var probe: Probe
    /// Runs before `probe`, until it succeeds.
    package var startup: Probe?
    /// Whether the target counts as failed until it succeeds: the rule for readiness probes. Liveness probes begin with trust.
    package var isReadiness = false

    package init(identity: NodeIdentity, host: String, probe: Probe) {
        (self.identity, self.host, self.probe) = (identity, host, probe)
    }

    /// The host that a check connects to; nil for a program.
    package func host(of check: Probe.Check) -> String? {
        switch check {
        case .http(let check): check.host ?? host
        case .tcp(let check): check.host ?? host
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
        let name = target.probe.check.port.map { host.contains(":") ? "[\(host)]:\($0)" : "\(host):\($0)" } ?? host
        // As for a target that is configured: its second node is that of the readiness probe.
        let suffix = template.identity.name.hasSuffix(".ready") ? ".ready" : ""
        guard let identity = try? NodeIdentity(group: template.identity.group, name: name + suffix) else { return nil }
        target.identity = identity
        return target
    }
}

extension Probe.Check {
    /// Nil for a program.
    package var port: UInt16? {
        switch self {
        case .http(let check): check.port
        case .tcp(let check): check.port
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
    package init() {}
}
