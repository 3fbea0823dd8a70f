import PhiAccrual
import PhiConfiguration
import PhiProbes
import Testing

struct `A manifest` {
    private static let probe = "{httpGet: {port: 80}}"
    private static let live = "livenessProbe: \(probe)"
    private static let spec = "{containers: [{name: c, \(live)}]}"

    private static func pod(_ container: String, name: String = "p", more: String = "") -> String {
        "kind: Pod\nmetadata: {name: \(name)}\nspec:\n  containers:\n    - {name: c, \(container)}\n\(more)"
    }
    private func read(_ text: String, host: String? = nil, group: String? = nil) throws -> ProbeFile {
        try ProbeFile(parsingManifest: Array(text.utf8), named: "f", host: host, group: group)
    }

    @Test(arguments: [
        "metadata: {name: p}\nspec: \(spec)",
        "metadata: {generateName: p}\nspec: {template: {spec: \(spec)}}",
        "metadata: {name: p}\nspec: {jobTemplate: {spec: {template: {spec: \(spec)}}}}",
        "metadata: {name: p}\ntemplate: {spec: \(spec)}",
        "metadata: {name: p}\nspec: {workers: [{template: {spec: \(spec)}}]}\nstatus: {last: \(spec)}",
        "kind: List\nitems:\n- {kind: Service}\n- items: [{metadata: {name: p}, spec: \(spec)}]",
        #"{"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "livenessProbe": {"httpGet": {"port": 80}}}]}}"#,
        "metadata: {name: p}\nspec: {containers: [], initContainers: [{name: c, restartPolicy: Always, \(live)}]}",
        "data:\n  page: |\n    a &copy; b\n    ---\n--- # next\n---\n" + pod(live) + "...\n",
        "metadata: {name: x, name: p}\nspec: \(spec)",
        "a: &a {name: x, \(live)}\nmetadata: {name: p}\nspec: {containers: [{<<: *a, name: c}]}",
        pod("\(live), readinessProbe: null, startupProbe: ~"),
        pod("livenessProbe: {exec: null, httpGet: {port: 80, host: '', scheme: '', path: ''}, periodSeconds: null}"),
        pod("ports: [{name: w, containerPort: 80}, {name: w, containerPort: 1}], livenessProbe: {httpGet: {port: w}}"),
    ]) func `gives the same target in each of its forms and encodings`(text: String) throws {
        let expected = ProbeTarget(
            identity: try NodeIdentity(group: "p", name: "c"), host: "127.0.0.1", probe: Probe(.http(.init(port: 80))))
        let utf16 = ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        for bytes in ["\n", "\r\n", "\r"].map({ Array(text.replacing("\n", with: $0).utf8) }) + [utf16] {
            let file = try ProbeFile(parsingManifest: bytes, named: "f", host: nil, group: nil)
            #expect(file.plan.targets == [expected] && file.warnings.isEmpty)
        }
    }

    @Test(arguments: [
        ("    - {name: d, startupProbe: \(probe)}", "f:6: skipped p/d: it has only a startupProbe"),
        ("  initContainers: [{name: d, \(live)}]", "f:6: skipped p/d: an init container is probed only"),
        ("    - {name: d, livenessProbe: {}}", "f:6: skipped the livenessProbe of p/d: livenessProbe says not"),
        ("    - {name: d, livenessProbe: {tcpSocket: {port: web}}}", "f:6: skipped the livenessProbe of p/d: port"),
        ("---\n" + pod(live, name: "q", more: "status: {phase: Succeeded}"), "f:7: skipped q: the pod has ended"),
    ]) func `skips what cannot be probed, with a warning`(more: String, warning: String) throws {
        let file = try read(Self.pod(Self.live, more: more))
        #expect(file.plan.targets.map(\.identity.description) == ["p/c"])
        #expect(file.warnings.count == 1 && file.warnings[0].hasPrefix(warning), "\(file.warnings)")
    }

    @Test func `may have keys that Phi does not know`() throws {
        let file = try read(Self.pod("livenessProbe: {enabled: true, grpc: {port: 9, service: shop}}"))
        var check = GRPCCheck(port: 9)
        check.service = "shop"
        #expect(file.plan.targets.map(\.probe.check) == [.grpc(check)])
        #expect(file.warnings.first?.hasPrefix("f:5: ignored in p/c: unknown key \"enabled\"") == true)
    }

    @Test func `says why nothing is left to probe, without a password`() {
        let error = #expect(throws: InvalidConfiguration.self) {
            try read(Self.pod("livenessProbe: {exec: {command: mysqladmin -psecret}}"))
        }
        #expect(error?.problems.last?.sentence.hasSuffix("command must be a list, found a text") == true)
    }

    @Test func `of listed pods uses their addresses`() throws {
        let pods = ["a": "{podIP: 10.0.0.1}", "b": "{podIP: 10.0.0.2}", "c": "{}"].sorted { $0.key < $1.key }
        let list = "items:\n" + pods.map { "- {metadata: {name: \($0)}, spec: \(Self.spec), status: \($1)}\n" }.joined()
        #expect(try read(list).plan.targets.map(\.host) == ["10.0.0.1", "10.0.0.2"])
        #expect(try read(list).warnings == ["f:4: skipped c: unlike the pods of the list, it has no address"])
        #expect(try read(list, host: "h").plan.targets.map(\.host) == ["h", "h", "h"])
    }

    @Test(arguments: [
        "{exec: {command: [check]}}", "{httpGet: {host: 127.0.0.1, port: 1}}",
        "{tcpSocket: {host: localhost, port: 1}}",
    ]) func `of listed pods does not ask this machine in their place`(local: String) throws {
        let spec = "{containers: [{name: c, \(Self.live), readinessProbe: \(local)}]}"
        let list = "items: [{metadata: {name: p}, spec: \(spec), status: {podIP: 10.0.0.1}}]"
        #expect(try read(list).plan.targets.map(\.identity.name) == ["c"])
        #expect(try read(list).warnings.first?.contains("only on the machine of the pod") == true)
        #expect(try read(list, host: "10.0.0.1").plan.targets.count == 2)
        let error = #expect(throws: InvalidConfiguration.self) {
            try read("items: [{spec: \(spec), status: {phase: Pending}}]")
        }
        #expect(error?.problems.last?.sentence == "skipped pod: the pod has no address yet")
    }

    @Test func `may be a stream of JSON objects`() throws {
        let objects = ["a", "b"].map { "{\n\"metadata\": {\"name\": \"\($0)\"}, \"spec\": \(Self.spec)\n}\r\n" }
        #expect(try read(objects.joined()).plan.targets.map(\.identity.group) == ["a", "b"])
    }

    @Test func `may wait for a start as long as Kubernetes allows`() throws {
        let startup = "{tcpSocket: {port: 1}, failureThreshold: 2147483647, initialDelaySeconds: 2147483647}"
        let file = try read(Self.pod("\(Self.live), startupProbe: \(startup)"))
        #expect(file.plan.targets.first?.startup?.failureThreshold == 2_147_483_647 && file.warnings.isEmpty)
    }

    @Test func `gives each target its own name, and says so`() throws {
        let file = try read(
            ["a", "b", "b"].map { Self.pod(Self.live, name: $0) }.joined(separator: "---\n"), group: "g")
        #expect(file.plan.targets.map(\.identity.description) == ["g/c", "g/b.c", "g/b.c.2"])
        #expect(file.warnings.count == 2)
        let long = String(repeating: "x", count: 63)
        let names = try read("spec: {containers: [{name: \(long), \(Self.live), readinessProbe: \(Self.probe)}]}")
        #expect(names.plan.targets.map(\.identity.name) == [long, long.prefix(58) + ".ready"])
    }

    @Test(arguments: [
        ("$(A)", ["a"]), ("$(A)$(A)-$(B)", ["aa-$(A)b"]), ("$$(A)", ["$(A)"]), ("$$$(A)", ["$a"]), ("$(S)", [""]),
        ("$(X) $(A $", ["$(X) $(A $"]), ("$()", ["$()"]), ("$AB $S", ["$AB $S"]),
        ("$A ${B}", ["env", "A=a", "B=ab", "$A ${B}"]),
    ]) func `replaces variables as kubelet does`(argument: String, expected: [String]) throws {
        let env = "[{name: A, value: x}, {name: A, value: a}, {name: B, value: $(A)b}, {name: S, valueFrom: {}}]"
        let file = try read(Self.pod("env: \(env), livenessProbe: {exec: {command: [sh, '\(argument)']}}"))
        #expect(file.plan.targets.first?.probe.check == .exec(expected.dropLast() + ["sh"] + expected.suffix(1)))
        #expect(file.warnings.count == (argument.hasSuffix("$S") ? 1 : 0))
    }

    @Test func `cannot grow without bound`() {
        func problem(_ text: String) -> String {
            do { return "\(try read(text).warnings)" } catch { return "\(error)" }
        }
        let wide = "a0: &a0 [x, x]\r" + (1...60).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\r" }.joined()
        #expect(problem(wide).contains("with its aliases replaced"))
        let deep = "a0: &a0 x\n" + (1...200).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined()
        #expect(problem(deep).contains("too many levels"))
        #expect(problem("a: &a [*a]").contains("undefined alias"))
        let (value, uses) = (String(repeating: "x", count: 10_000), String(repeating: "$(A)", count: 2000))
        let command = Self.pod("env: [{name: A, value: \(value)}], livenessProbe: {exec: {command: [\(uses)]}}")
        #expect(problem(command).contains("its command is too long"))
    }
}

struct `URLs with one host and port` {
    @Test func `get names of their own, without a password`() throws {
        let urls = [
            "http://h:1/shop", "http://u:secret@h:1/a/b?key=secret", "tcp://h:1", "http://h:1/a/b", "tcp://h:1",
        ]
        let file = ProbeFile(ofURLs: try urls.map { try ProbeTarget(url: $0, group: "g") })
        #expect(file.plan.targets.map(\.identity.name) == ["h:1", "h:1.a.b", "h:1.tcp", "h:1.a.b.2"])
        let sentences = file.warnings + file.plan.sentencesAboutNames
        #expect(sentences.count == 4 && !sentences.joined().contains("secret"))
    }
}
