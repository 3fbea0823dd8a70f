import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiPlatform
import PhiPlatformFoundation
import PhiRoles
import PhiZeroMQ

struct KeygenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keygen",
        abstract: "Create a CURVE key pair, an HTTP token, a URL for pings, or all files for a secured detector.",
        discussion: """
            The command writes the secret key to NAME.key, which only you can read, and the public key to NAME.pub. It prints \
            the public key. It never overwrites a file. docs/how-to/secure.md shows how to use the keys.

            Examples:
            phi keygen --init keys
            phi keygen edge-1
            phi keygen --token prometheus >> keys/roles/tokens
            phi keygen --ping jobs/backup >> keys/roles/pings
            """)

    @Flag(
        name: .customLong("init"),
        help:
            "Make the directory NAME with keys for a detector, an operator, and a publisher, with role files and a configuration."
    )
    var makesSet = false
    @Flag(help: "Write a token to NAME.token, and print its line for the file 'tokens', with the permission 'read'.")
    var token = false
    @Flag(help: "Print a line for the file 'pings', and on standard error a secret URL for the node or group NAME.")
    var ping = false
    @Option(help: "With --ping: the ping key, UUID, or push token that clients have already; '-' reads standard input.")
    var secret: String?
    @Argument(help: "Path of the files, without the extension. With --ping: GROUP/NODE, or GROUP.")
    var name: String

    private var title: String { (name.split(separator: "/").last.map(String.init) ?? "").escapingControls }

    func validate() throws {
        if makesSet, token { throw ValidationError("--init and --token cannot be combined: use one of them") }
        if ping, makesSet || token {
            throw ValidationError("--ping and \(token ? "--token" : "--init") cannot be combined: use one of them")
        }
        if secret != nil, !ping { throw ValidationError("--secret needs --ping") }
        if title.isEmpty || !makesSet && name.hasSuffix("/") {
            throw ValidationError("the name is empty: write, for example, edge-1")
        }
    }

    func run() throws {
        if makesSet { return try makeSet() }
        if ping { return try makePingURL() }
        if token {
            let token = BearerToken()
            try [NewFile(path: "\(name).token", text: token.text + "\n", isSecret: true)].create()
            return Console.print("\(token.writtenHash) read \(title)")
        }
        if ["init", "token", "ping"].contains(name) {
            Console.warn(
                "this makes a key pair with the name \(name): for the option, write 'phi keygen --\(name) NAME'")
        }
        let key = try CurveSecretKey()
        try key.files(at: name, title: title).create()
        Console.print(key.publicKey.description)
    }

    private func makePingURL() throws {
        guard let target = PingTarget(name) else {
            throw ValidationError(
                "\"\(name.escapingControls)\" is no node or group: write, for example, jobs/backup or jobs, without blanks, commas, or wildcards"
            )
        }
        let given = secret == "-" ? (readLine() ?? "").trimmedSetting : secret
        // Some clients accept only a UUID for a single check.
        let text =
            given ?? (target.node == nil ? String(BearerToken().text.suffix(32)) : UUID().uuidString.lowercased())
        guard text.count >= 8, text.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) })
        else {
            throw ValidationError(
                "invalid secret: expected at least 8 letters, digits, '-', or '_', without the rest of the URL")
        }
        Console.print("\(BearerToken(text).writtenHash) \(target)")
        let base = "http://\(HTTPAddress.standard)"
        let urls = target.node == nil ? ["/ping/\(text)/NODE"] : ["/ping/\(text)", "/api/push/\(text)"]
        Console.note(urls.map { base + $0 }.joined(separator: "\n"))
    }

    private func makeSet() throws {
        let folder = URL(fileURLWithPath: name).standardizedFileURL.path
        let (publisher, person) = (try CurveSecretKey(), try CurveSecretKey())
        let keys = [("detector", try CurveSecretKey()), ("operator", person), ("publisher", publisher)]
        let lines = [
            Role.publishers: "\(publisher.publicKey) * publisher\n", .operators: "\(person.publicKey) * operator\n",
        ]
        let roles = Role.allCases.map { role in
            let help =
                "# \(role.hasHashes ? "HASH" : "KEY") RIGHTS [expires=DATE] [COMMENT]\n# Rights: \(role.rightsHelp)\n"
            return NewFile(path: "\(folder)/roles/\(role.rawValue)", text: help + (lines[role] ?? ""))
        }
        let quoted = folder.replacing("'", with: "''")
        let configuration = """
            heartbeats: tcp://*:7710
            events: tcp://*:7711
            control: tcp://*:7712
            security:
              key: '\(quoted)/detector.key'
              roles: '\(quoted)/roles'

            """
        // If this fails, so does the first file, with the reason.
        try? FileManager.default.createDirectory(
            atPath: "\(folder)/roles", withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        let files = keys.flatMap { $1.files(at: "\(folder)/\($0)", title: $0) } + roles
        try (files + [NewFile(path: "\(folder)/phi.yaml", text: configuration)]).create()
        Console.print(
            """
            Wrote keys, role files, and a configuration to \(name). Try them:
              phi detect --config \(name)/phi.yaml
              phi beat --group edge --node edge-1 --key \(name)/publisher.key --server-key \(name)/detector.pub
              phi status --key \(name)/operator.key --server-key \(name)/detector.pub
            """)
    }
}

private struct NewFile {
    var path: String
    var text: String
    var isSecret = false
}

extension CurveSecretKey {
    fileprivate func files(at path: String, title: String) -> [NewFile] {
        [
            NewFile(path: "\(path).key", text: fileText(name: title), isSecret: true),
            NewFile(path: "\(path).pub", text: publicKey.fileText(name: title)),
        ]
    }
}

extension [NewFile] {
    /// Writes all files, or none.
    fileprivate func create() throws {
        for (index, file) in enumerated() {
            let descriptor = open(file.path, O_WRONLY | O_CREAT | O_EXCL, file.isSecret ? 0o600 : 0o644)
            defer { if descriptor >= 0 { close(descriptor) } }
            guard let code = descriptor < 0 ? errno : writeAll([UInt8](file.text.utf8), to: descriptor) else {
                continue
            }
            for written in prefix(descriptor < 0 ? index : index + 1) { unlink(written.path) }
            let reason =
                code == EEXIST ? "it exists; choose another name, or remove it first" : String(cString: strerror(code))
            throw InvalidSecurity("cannot create \(file.path.escapingControls): \(reason)")
        }
    }
}
