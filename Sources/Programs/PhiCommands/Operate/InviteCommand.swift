import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiInvitations
import PhiPlatform
import PhiRoles
import PhiWatching
import PhiZeroMQ

struct InviteCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "invite",
        abstract: "Print the line with which other machines join this detector, or list and revoke invitations.",
        discussion: """
            Run it on the machine of a detector that was started with --listen. It adds a new key to the detector's role files, \
            and prints 'phi join TOKEN'. Any number of machines can use one token. With --http, it prints a token for programs \
            that use HTTP, and a line of curl.

            The token is a secret. Whoever has it can do what the invitation allows, until it expires or you revoke it. Both \
            also cut off the machines that have joined with it.

            After the first invitation, other users of this machine need one too, except to send heartbeats over ZeroMQ. Root, the \
            detector's user, and members of its group need none.

            Examples:
            phi invite web 'jobs/web-*'
            phi invite --http api
            phi invite --operator --name laptop --expires 90d
            phi invite --revoke web
            """)

    @Argument(
        help:
            "A group, a node such as web/web-1, or a pattern such as 'jobs/web-*'. The first is the default of 'phi beat'."
    )
    var nodes: [String] = []
    @Flag(help: "Invite a subscriber, which may read events and the state of nodes. It can be a node too.")
    var subscriber = false
    @Flag(
        name: .customLong("operator"),
        help: "Invite an operator, who may also tune, pause, forget, record, and make backups.")
    var isOperator = false
    @Flag(help: "Invite programs that send or follow by HTTP: print a bearer token, and a line of curl that uses it.")
    var http = false
    @Option(help: "A name for lists, logs, and --revoke (default: the first group or node, or the role).")
    var name: String?
    @Option(
        help: ArgumentHelp(
            "Time after which the key stops working. Phi warns in its last seven days.", valueName: "duration"),
        transform: Parsing.duration)
    var expires: Duration?
    @Option(
        help: ArgumentHelp(
            "The name or address at which others reach the detector (repeatable; default: that of --listen, and those of its cluster). "
                + "With --http, it is a URL (default: external_url).",
            valueName: "host[:port]"))
    var address: [String] = []
    @Flag(help: "List the invitations, and the nodes that use them. Their tokens are not kept.")
    var list = false
    @Flag(help: "With --list: print JSON, which names all nodes.")
    var json = false
    @Option(help: ArgumentHelp("Revoke the invitation with this name or key.", valueName: "name"))
    var revoke: String?
    @OptionGroup var state: StateOption

    private static let maxNameLength = 40  // bytes

    private var patterns: [String] {
        nodes.flatMap { $0.split(separator: ",") }.map { $0.contains("/") ? String($0) : "\($0)/*" }
    }

    func validate() throws {
        guard [!patterns.isEmpty || subscriber, isOperator, list, revoke != nil].count(where: \.self) == 1 else {
            throw ValidationError("name some nodes, or use one of --subscriber, --operator, --list, and --revoke")
        }
        if json, !list { throw ValidationError("--json needs --list") }
        if list || revoke != nil, name != nil || expires != nil || !address.isEmpty || http {
            throw ValidationError("--name, --expires, --address, and --http are for a new invitation")
        }
        for pattern in patterns {
            _ = try Parsing.explained { try NodePattern(pattern) }
            guard Self.isWord(pattern) else {
                throw ValidationError("\"\(pattern)\" has a space or a control character: write ? in its place")
            }
        }
        if let name, !Self.isWord(name) || name.contains("=") || name == "#" || name.utf8.count > Self.maxNameLength {
            throw ValidationError("--name must be one word of at most \(Self.maxNameLength) bytes, without '='")
        }
        for text in address where http ? !CurlLines.isURL(text) : DetectorAddress(text) == nil {
            let form = http ? "a URL such as https://phi.example.org" : "HOST or HOST:PORT"
            throw ValidationError("--address must be \(form), found \"\(text)\"")
        }
    }

    private static func isWord(_ text: String) -> Bool {
        !text.isEmpty && !text.contains(where: \.isWhitespace) && text == text.escapingControls
    }

    func run() throws {
        let path = try state.folder { KeyFolder(inState: $0).hasListened }
        let folder = KeyFolder(inState: path)
        let detector = try folder.read()
        let keys = try folder.invitations()
        if folder.isClosed {
            Console.error(
                "the detector last started without --listen, so no invitation works: add --listen \(detector.address)")
        }
        if list { return try InvitationUsers(inState: path).show(allEntries(in: keys), asJSON: json) }
        if let revoke { return try self.revoke(revoke, in: keys, InvitationUsers(inState: path)) }

        for word in nodes where ["list", "revoke", "operator", "subscriber"].contains(word) {
            Console.warn("this invites a group with the name \(word): for the option, write 'phi invite --\(word)'")
        }
        let isFirst = try !folder.hasCredentials
        if http { try inviteByHTTP(in: keys, folder) } else { try inviteWithKey(in: keys, folder) }
        if isFirst { explainLocalAccess(toGroup: folder.detectorGroup) }
    }

    private func explainLocalAccess(toGroup group: String?) {
        let trusted = group.map { "root, the detector's user, and the group \($0)" } ?? "root and the detector's user"
        let option = state.written
        Console.note(
            "The detector has keys now. On this machine, only \(trusted) get in without one. Other users keep the health checks, and heartbeats over ZeroMQ."
        )
        Console.note(
            "Their jobs need an invitation, 'phi invite jobs\(option)', or for HTTP a token: 'phi invite --http jobs\(option)'."
        )
        Console.note("Prometheus needs one too: 'phi invite --http --subscriber --name prometheus\(option)'.")
    }

    private var purpose: Invitation.Purpose {
        if !patterns.isEmpty { return .nodes(patterns) }
        return subscriber ? .subscriber : .operator
    }

    private var wishedName: String {
        if let name { return name }
        guard let pattern = patterns.first else { return "\(purpose)" }
        let word = pattern.replacing("/*", with: "").map { $0.isLetter || $0.isNumber || "/._".contains($0) ? $0 : "-" }
        let trimmed = String(word.drop { $0 == "-" }).cut(to: Self.maxNameLength)
        return trimmed.isEmpty ? "nodes" : trimmed
    }

    private func end() -> Timestamp? {
        expires.map { Timestamp(unixNanoseconds: Timestamp.now.unixNanoseconds.addingSaturated($0.nanoseconds)) }
    }

    private func inviteWithKey(in keys: borrowing InvitedKeys, _ folder: KeyFolder) throws {
        let detector = try folder.read()
        let stated = address.compactMap { DetectorAddress($0, defaultPort: detector.address.port) }
        var invitation = Invitation(
            to: stated.first ?? detector.address.advertised, server: detector.key, key: try CurveSecretKey(),
            purpose: purpose)
        invitation.alsoSubscribes = subscriber && !patterns.isEmpty
        invitation.others =
            stated.isEmpty
            ? folder.clusterAddresses.filter { $0 != detector.address.advertised } : Array(stated.dropFirst())
        guard invitation.token.count <= Invitation.maxLength else {
            throw ValidationError("too many nodes for one token: use patterns")
        }
        let end = end()
        announce(try keys.add(invitation, named: wishedName, expiring: end))
        if stated.isEmpty, detector.address.takesAllAddresses {
            Console.note(
                "Machines will connect to \(invitation.address). If they need another address or a name, use --address."
            )
        }
        if let end {
            Console.note("It expires at \(Self.text(of: end)), also for the machines that have joined by then.")
        }
        Console.print("phi join \(invitation.token)")
    }

    private func inviteByHTTP(in keys: borrowing InvitedKeys, _ folder: KeyFolder) throws {
        guard let url = folder.httpURL else {
            throw InvalidSecurity("the detector served no HTTP at its last start: start it with --http HOST:PORT")
        }
        let token = BearerToken()
        let lines = CurlLines(token, to: address.isEmpty ? [url] : address)
        let rights = isOperator ? ["*"] : patterns + (subscriber ? ["read"] : [])
        let end = end()
        announce(try keys.add(token, rights: rights, named: wishedName, expiring: end))
        if let end { Console.note("It expires at \(Self.text(of: end)).") }
        if address.isEmpty, url.contains(/^http:\/\/(127\.|\[::1\])/) {
            Console.note(
                "The URL works only on this machine. For others, put a TLS proxy in front, and set external_url.")
        }
        if !patterns.isEmpty {
            let receivers =
                address.isEmpty && folder.clusterAddresses.count > 1 ? ", to each detector of the cluster" : ""
            Console.note(
                "Send the heartbeat every second\(receivers). To say goodbye, add /stop to its path, or /leave if the work is done."
            )
        }
        let sending = patterns.first.map(lines.sending) ?? []
        for line in [token.text] + sending + (subscriber || isOperator ? lines.following : []) { Console.print(line) }
    }

    /// Says what the new invitation allows.
    private func announce(_ name: String) {
        // The detector reads its role files within this time, so the token works as soon as it is printed.
        usleep(500_000)
        let rights = purpose.rights(alsoSubscribing: subscriber)
        Console.note(
            "This token is a secret: whoever has it can \(rights). 'phi invite --revoke \(name)\(state.written)' ends that."
        )
    }

    private static func text(of time: Timestamp) -> String { TimeText(isUTC: false, today: .now).format(time) }

    /// A mistake in the file of tokens must not keep a key from being listed or revoked.
    private func allEntries(in keys: borrowing InvitedKeys) throws -> [InvitedKeys.Entry] {
        var entries = try keys.entries()
        do { entries += try keys.tokenEntries() } catch {
            Console.error("the invitations for HTTP are left out: \(error)")
        }
        return entries
    }

    private func revoke(_ name: String, in keys: borrowing InvitedKeys, _ users: InvitationUsers) throws {
        let entries = try allEntries(in: keys)
        guard let entry = entries.first(where: { $0.name == name || $0.fingerprint == name }) else {
            Console.error("no invitation has this name or key: 'phi invite --list' shows them")
            throw ExitCode(1)
        }
        do { try keys.revoke(entry) } catch {
            throw InvalidSecurity("\(error); the key may still work, so revoke it again")
        }
        Console.print(
            "Revoked \(entry.name) (\(entry.fingerprint)). The detector refuses its key within a few seconds.")
        if let living = users.living(with: entry) {
            let remedy =
                entry.isForHTTP ? "Give them another token." : "Join again on their machines, and restart them."
            Console.print("That cuts off \(living). \(remedy)")
        }
        let alike = entries.filter { $0.purpose == entry.purpose && $0.fingerprint != entry.fingerprint }.map(\.name)
        if !alike.isEmpty {
            Console.print("These invitations have the same rights, and stay: \(alike.joined(separator: ", ")).")
        }
    }
}
