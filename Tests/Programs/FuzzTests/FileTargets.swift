import Foundation
import PhiConfiguration
import PhiEvents
import PhiInvitations
import PhiNetworkProfiles
import PhiPlainText
import PhiProbes
import PhiRoles
import PhiSimulation
import PhiTestSupport

extension FuzzTarget {
    /// What people write in an editor.
    static let files: [FuzzTarget] = [
        text, configuration, probes, targetNames, manifest, roles, invitation, scenario, profile,
    ]

    private static let text = FuzzTarget("text", maxSize: 1200) {
        let sample = "zeit;név\r\n1;😀\r2;b\n"
        let encodings: [String.Encoding] = [.utf8, .utf16, .windowsCP1252]
        return encodings.compactMap { sample.data(using: $0, allowLossyConversion: true).map(Array.init) }
    } parse: { bytes in
        var (stream, rest, text) = (TextStream(), bytes[...], [UInt8]())
        var buffer = [UInt8](repeating: 0, count: 1 + bytes.count % 13)
        while case let count = buffer.withUnsafeMutableBytes({ room in
            stream.read(into: room) { room in
                let piece = rest.prefix(room.count)
                room.copyBytes(from: piece)
                rest = rest.dropFirst(piece.count)
                return piece.count
            }
        }), count > 0 { text += buffer[..<count] }
        try require(!text.contains(13), "text has no CR")
        try require(text.count <= 2 * bytes.count, "a byte gives at most two")
        try require(text == TextDecoder.text(of: bytes), "chunks do not matter")
    }

    private static let configuration = FuzzTarget("configuration") {
        let notify =
            "notify:\n  - {alertmanager: 'http://127.0.0.1:1', every: 1m, labels: {team: a}}\n  - exec: 'true'\n"
        let files = [
            "Tests/Compatibility/interfaces/configuration/keys.yaml", "examples/phi.yaml", "examples/site/phi.yaml",
        ]
        return try files.map(repositoryFile) + [Array(notify.utf8)]
    } parse: { bytes in
        _ = try ConfigurationSources(file: ("phi.yaml", bytes)).read { _ in nil }.yaml
    }

    private static let probes = FuzzTarget(
        "probe-file", maxSize: 2048,
        texts: [
            """
            targets:
              - node: web-1
                group: web
                host: 127.0.0.1
                labels: {zone: eu-1}
                livenessProbe:
                  httpGet: {path: /healthz, port: 8080}
                  periodSeconds: 0.5
              - group: cache
                dns: cache.test
                livenessProbe:
                  tcpSocket: {port: 6379, send: "PING\\r\\n", expect: "+PONG"}
              - node: disk
                livenessProbe: {exec: {command: [test, -w, /tmp]}, timeoutSeconds: 2}
            """,
            """
            - https://shop.test/health
            - {node: db/main, url: 'tcp://db-1:5432', every: 5s, timeout: 2s, failure_threshold: 6}
            - {url: 'https://api.test/', expect: UP, headers: {Accept: text/plain}, verify: false}
            - {url: 'https://bücher.test/', status: [200, 401], follow_redirects: true}
            """,
        ]
    ) { text in _ = try ProbeFile(parsing: Array(text.utf8), named: "probes.yaml") }

    /// A detector writes it, to its state directory and to etcd.
    private static let targetNames = FuzzTarget("target-names", maxSize: 1024) {
        var history = NameHistory()
        _ = history.name(try twoURLs)
        return [try WireJSON.encode(history)]
    } parse: { bytes in
        var history = NameHistory()
        history.adopt(try WireJSON.decode(NameHistory.self, from: bytes))
        let names = history.name(try twoURLs).targets.map(\.identity)
        try require(Set(names).count == 2, "each URL has its own name")
    }

    private static var twoURLs: ProbePlan {
        get throws { try ProbeFile(parsing: Array("[http://a/b, http://a/c]".utf8), named: "probes.yaml").plan }
    }

    private static let manifest = FuzzTarget(
        "manifest", maxSize: 2048,
        texts: [
            """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: shop, namespace: web, labels: {app: shop}}
            spec:
              template:
                spec:
                  containers:
                    - name: api
                      ports: [{name: http, containerPort: 8080}]
                      startupProbe: {tcpSocket: {port: 8080}, failureThreshold: 30}
                      livenessProbe:
                        httpGet: {path: /healthz, port: http, scheme: HTTPS, httpHeaders: [{name: A, value: b}]}
                        initialDelaySeconds: 3
                        periodSeconds: 5
                        timeoutSeconds: 2
                      readinessProbe: {exec: {command: [cat, /ready]}, successThreshold: 2}
            ---
            kind: Service
            """
        ]
    ) { text in _ = try ProbeFile(parsingManifest: Array(text.utf8), named: "shop.yaml", host: nil, group: nil) }

    private static let roles = FuzzTarget("role-file", maxSize: 1024) {
        let tokens = String(decoding: try Fixture.bytes("0.2.0/security/roles/tokens"), as: UTF8.self)
        let hash = try accepted(tokens.split(separator: "\n").first { $0.first != "#" }).prefix { $0 != " " }
        return try Role.allCases.map { role in
            role == .pings ? Array("\(hash) jobs/*\n".utf8) : try Fixture.bytes("0.2.0/security/roles/\(role.rawValue)")
        }
    } parse: { bytes in
        let text = String(fileBytes: bytes, keepingLineEnds: true)
        _ = try accepted(Role.allCases.compactMap { try? RoleFile(parsing: text, as: $0) }.first)
    }

    /// Few changed tokens have a right checksum, so the input also goes to the reader of a token's contents.
    private static let invitation = FuzzTarget("invitation", maxSize: 1024) {
        let key = String(repeating: "0", count: 40)
        let bodies = ["192.0.2.1\nweb/*,jobs/a", "[::1]:80\noperator"].map { Array("\(key)\n\(key)\n\($0)".utf8) }
        return try bodies + bodies.map { Array("# a comment\nphi join \(try Invitation(body: $0).token)\n".utf8) }
    } parse: { bytes in
        let invitation = try (try? Invitation(body: bytes)) ?? Invitation(parsing: String(fileBytes: bytes))
        _ = (invitation.token, invitation.address.endpoints, invitation.rights)
    }

    private static let scenario = FuzzTarget("scenario", maxSize: 1024) {
        try repositoryFiles(in: "Tests/Analysis/SimulationTests/Scenarios", suffix: ".txt")
    } parse: { bytes in
        _ = try Scenario(parsing: String(fileBytes: bytes), file: "scenario.txt")
    }

    private static let profile = FuzzTarget("profile", maxSize: 8192) {
        [try Fixture.bytes("0.1.0/profile"), try Fixture.bytes("0.2.0/profile")]
    } parse: { bytes in
        _ = try NetworkProfile(json: bytes)
    }
}
