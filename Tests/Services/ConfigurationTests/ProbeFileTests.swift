import PhiAccrual
import PhiConfiguration
import PhiProbes
import Testing

struct `A file with probes` {
    private func plan(_ text: String) throws -> ProbePlan { try ProbeFile(parsing: Array(text.utf8), named: "f").plan }
    private func problems(_ text: String) -> [String] {
        do {
            _ = try plan(text)
            return []
        } catch let error as InvalidConfiguration { return error.problems.map { "\($0)" } } catch {
            return ["\(error)"]
        }
    }

    /// As in the documentation of Kubernetes.
    private static let stanza = """
        livenessProbe:
              httpGet:
                path: /healthz
                port: 8080
                httpHeaders:
                - name: Custom-Header
                  value: Awesome
              initialDelaySeconds: 3
              periodSeconds: 3
        """

    @Test func `takes a stanza of Kubernetes as it is`() throws {
        let plan = try plan("targets:\n  - host: 10.0.0.5\n    node: web\n    \(Self.stanza)\n")
        let target = try #require(plan.targets.first)
        #expect(target.identity.description == "probes/web" && target.host == "10.0.0.5" && !target.isReadiness)
        var check = HTTPCheck(port: 8080)
        (check.path, check.headers) = ("/healthz", [.init(name: "Custom-Header", value: "Awesome")])
        var probe = Probe(.http(check))
        (probe.initialDelay, probe.period) = (.seconds(3), .seconds(3))
        #expect(target.probe == probe)
        #expect((probe.timeout, probe.failureThreshold, probe.successThreshold) == (.seconds(1), 3, 1))
    }

    @Test func `reads the probes of a manifest`() throws {
        let pod = """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: shop}
            spec:
              template:
                spec:
                  containers:
                    - name: web
                      image: nginx
                      ports: [{name: http, containerPort: 80}]
                      \(Self.stanza.replacing("      ", with: "            "))
                      readinessProbe: {tcpSocket: {port: http}, successThreshold: 2}
                      startupProbe: {exec: {command: [cat, /ready]}, failureThreshold: 30}
            """
        let plan = try ProbeFile(parsingManifest: Array("---\n\(pod)".utf8), named: "f", host: "h", group: nil).plan
        #expect(plan.targets.map(\.identity.description) == ["shop/web", "shop/web.ready"])
        #expect(plan.targets.allSatisfy { $0.startup?.failureThreshold == 30 && $0.host == "h" })
        #expect(plan.targets.last?.probe.check.port == 80 && plan.targets.last?.isReadiness == true)
    }

    @Test(arguments: [
        ("livenessProbe: {httpGet: {port: 0}}", "f:2: port must be a number from 1 to 65535"),
        (
            "livenessProbe: {httpGet: {port: 80}, successThreshold: 2}",
            "f:2: successThreshold of a livenessProbe must be 1"
        ),
        ("livenessProbe: {httpGet: {port: 80}, tcpSocket: {port: 80}}", "f:2: livenessProbe has httpGet and tcpSocket"),
        ("{host: null, livenessProbe: {grpc: {port: 80}}}", "f:2: \"host\" must be a name or an address"),
        (
            "{dns: 'u:p@h', livenessProbe: {grpc: {port: 80}}}",
            "f:2: \"dns\" must be a name or an address, found \"***@h"
        ),
        (
            "livenessProbe: {httpget: {port: 80}}",
            "f:2: unknown key \"httpget\" in livenessProbe: did you mean \"httpGet\"?"
        ),
        ("livenessProbe: {httpGet: {port: 80}, periodSeconds: -1}", "f:2: periodSeconds must be a number from 0"),
        ("livenessProbe: {exec: {command: []}}", "f:2: exec needs a command"),
        ("livenessProbe: {tcpSocket: {port: 1, send: x}}", "f:2: tcpSocket sends something, but expects no answer"),
        ("startupProbe: {tcpSocket: {port: 1}}", "f:2: a startupProbe needs a livenessProbe"),
        ("{group: g, node: a/b, livenessProbe: {tcpSocket: {port: 1}}}", "f:2: invalid node name \"a/b\""),
        ("{node: a}", "f:2: a target does not say how to probe it"),
        ("{dns: a, srv: b}", "f:2: a target has only one of dns, srv"),
    ])
    func `says what is wrong, and where`(target: String, expected: String) {
        let found = problems("targets:\n  - \(target)\n")
        #expect(found.contains { $0.hasPrefix(expected) }, "\(found)")
    }

    @Test func `must have something to probe, and each name once`() {
        #expect(problems("targets: []") == ["f:1: there is nothing to probe: add a list of URLs"])
        let target = "  - {node: a, livenessProbe: {tcpSocket: {port: 1}}}\n"
        #expect(problems("targets:\n" + target + target).first?.contains("two targets are called probes/a") == true)
    }
}
