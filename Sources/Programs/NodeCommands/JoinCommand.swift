import ArgumentParser
import PhiBasics
import PhiCommandSupport
import PhiEventLoop
import PhiInvitations
import PhiPlainText
import PhiPlatform
import PhiZeroMQ

package struct JoinCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "join",
        abstract: "Connect this machine to a detector, with a token from 'phi invite'.",
        discussion: """
            The command tries the connection, says what this machine may do, and keeps the token in a file that only you can \
            read. All commands and the Python package then find the detector by that file. If the connection fails, the exit \
            status is 2, and the file stays as it was. A further join keeps the rights that the machine has.

            The file is ~/.config/phi/invitation. For root, it is /etc/phi/invitation, unless the invitation is for an operator. \
            The systemd units and the group phi-agent use that file, and running units are restarted. A container needs no file: set the variable PHI_INVITATION to the token.

            Example: phi join - < token.txt
            """)

    @Argument(help: "The token, a file that has it, or '-' for standard input (default: PHI_INVITATION).")
    var token: String?
    @Option(help: ArgumentHelp("Keep the token in this file, which clients find by PHI_INVITATION.", valueName: "file"))
    var output: String?

    private static let timeToConnect = Duration.seconds(9)

    package init() {}

    package func run() throws {
        let invitation = try Invitation(parsing: text)
        // One detector of a cluster may be down just now.
        var failures: [any Error] = []
        for address in invitation.addresses {
            do { for socket in invitation.sockets { try check(socket, at: address, with: invitation) } } catch {
                failures.append(error)
            }
        }
        if failures.count == invitation.addresses.count { throw failures[0] }
        for failure in failures { Console.error("\(failure)") }
        let detectors =
            "detector\(invitation.others.isEmpty ? "" : "s") at \(invitation.addresses.map(\.description).joined(separator: ", "))"
        let file = output.map { InvitationFile(path: $0.expandingHome) } ?? .place(for: invitation)
        let former = (try? file.read()) ?? []
        let all = former.joining(invitation).filter { $0 == invitation || !isRefused($0) }
        try file.write(all)
        Console.print("Joined the \(detectors). This machine may \(invitation.rights).")
        Console.print("The invitation is in \(file.path).")
        for kept in all where kept != invitation { Console.print("It may still \(kept.rights).") }
        for replaced in former where !all.contains(replaced) {
            Console.print(
                "It replaces one to \(replaced.rights) at \(replaced.address). Restart the programs that use it.")
        }
        for (old, new) in all.renamedNodes(after: former) {
            Console.print(
                "Without --node, \(old) is now called \(new). If Phi watches the old name, run 'phi forget \(old)'.")
        }
        if file.isOfSystem, let sentence = PackagedUnits.restartUsersOfInvitation() { Console.print(sentence) }
        if output == nil { Console.print("Next: \(Self.nextStep(with: invitation, in: file))") }
    }

    private static func nextStep(with invitation: Invitation, in file: InvitationFile) -> String {
        guard !invitation.patterns.isEmpty else { return "phi status" }
        let command = "phi beat" + (invitation.group == nil ? " --group GROUP" : "")
        guard PackagedUnits.hasAgent else { return command }
        guard file.isOfSystem else {
            return
                "\(command). The service phi-beat does not use this user's invitation: for that, join again with sudo."
        }
        return "sudo systemctl enable --now phi-beat@\(invitation.group ?? "GROUP")"
    }

    private func isRefused(_ invitation: Invitation) -> Bool {
        let isReader = invitation.patterns.isEmpty
        let endpoint = invitation.address.endpoint(isReader ? .control : .heartbeats).with(invitation.security)
        let trial = TrialHandshake(as: isReader ? .dealer : .publish, with: endpoint, within: .seconds(2))
        if case .failed(let failure) = trial { return failure.cause == .notAdmitted }
        return false
    }

    private var text: String {
        get throws {
            let fallback = isatty(STDIN_FILENO) == 1 ? nil : "-"
            guard let source = token ?? environmentValue(InvitationFile.variable) ?? fallback else {
                throw ValidationError("the token is missing: 'phi invite' prints one on the detector's machine")
            }
            if source == "-" { return Self.readInput() }
            guard FileStatus(of: source) != nil else { return source }
            guard let text = readText(of: source, size: 4 * Invitation.maxLength) else {
                throw InvalidInvitation("cannot read \(source): \(lastErrorText)")
            }
            return text
        }
    }

    /// On a terminal, one line is enough.
    private static func readInput() -> String {
        var bytes: [UInt8] = []
        while bytes.count < 4 * Invitation.maxLength, let byte = UInt8(exactly: getchar()) {
            if byte == UInt8(ascii: "\n"), isatty(STDIN_FILENO) == 1 { break }
            bytes.append(byte)
        }
        return String(fileBytes: bytes)
    }

    private func check(_ socket: DetectorSocket, at address: DetectorAddress, with invitation: Invitation) throws {
        let endpoint = address.endpoint(socket).with(invitation.security)
        guard !endpoint.resolved(within: Self.timeToConnect).isEmpty else {
            throw InvalidInvitation(
                "cannot look up the name \(address.host): check this machine's DNS, or run 'phi invite' with another --address"
            )
        }
        let kind: Socket.Kind =
            switch socket {
            case .heartbeats: .publish
            case .events: .subscribe
            case .control: .dealer
            }
        var trial = TrialHandshake(as: kind, with: endpoint, within: .seconds(1))
        if trial != .succeeded {
            // A detector needs a moment to read a new line of a role file.
            sleep(1)
            trial = TrialHandshake(as: kind, with: endpoint, within: Self.timeToConnect)
        }
        if let problem = Self.problem(trial, at: endpoint) { throw InvalidInvitation(problem) }
    }

    private static func problem(_ trial: TrialHandshake, at endpoint: Endpoint) -> String? {
        switch trial {
        case .succeeded: nil
        case .unknown:
            "no detector answers at \(endpoint): check that 'phi detect --listen' runs there, and that no firewall closes the port"
        case .failed(let failure) where failure.cause == .notAdmitted:
            "the detector refuses the key of this invitation: it was revoked or has expired, so make a new one with 'phi invite'"
        case .failed:
            "the detector at \(endpoint) does not have the key that the invitation expects: run 'phi invite' there again"
        }
    }
}
