import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiConfiguration
import PhiNotifications
import PhiPlatform
import PhiPlatformFoundation
import PhiWatching

/// The options of `phi watch` that make it send incidents to receivers.
struct NotifyOptions: ParsableArguments {
    @Option(name: .customLong("notify"), help: .notify)
    var receivers: [String] = []
    @Option(
        help: ArgumentHelp(
            "Directory that keeps incidents and what was delivered over a restart, or 'none' (default: 'state' in the file, or one below ~/.local/state/phi).",
            valueName: "dir"))
    var state: String?
    @Flag(help: .testNotify)
    var testNotify = false

    func validate() throws {
        guard receivers.isEmpty, state != nil || testNotify else { return }
        throw ValidationError(
            "\(testNotify ? "--test-notify" : "--state") needs --notify with a receiver, or the file of the receivers")
    }

    /// The file as it is now; nil without one.
    func read() throws -> NotifyFile? {
        guard !receivers.isEmpty else { return nil }
        return try NotifyFile(receivers.map(NotifyArgument.init(reading:)))
    }

    /// Nil if the user wants none.
    func stateFolder(of file: NotifyFile, reading feed: VerdictFeed) throws -> String? {
        if let state { return state.asSwitch == false ? nil : state.expandingHome }
        if file.statesFolder { return file.state }
        let source = feed.clusterName.map { [$0] } ?? feed.detectors.map(\.events.absoluteAddress)
        return try StateHome(environment: ProcessInfo.processInfo.environment).folder(ofWatcherOf: source)
    }
}

extension NotifyArgument {
    init(reading text: String) throws {
        if Self.isReceiver(text), FileStatus(of: text) == nil {
            self = .receiver(text)
        } else {
            self = .file(
                name: text, contents: try InputFile.contents(ofFile: text, upTo: ConfigurationSources.maxFileSize))
        }
    }
}

extension ArgumentHelp {
    static var notify: ArgumentHelp {
        ArgumentHelp(
            """
            Send alerts to a receiver, such as slack=URL, ntfy=URL, webhook=URL, or '{slack: URL, repeat: 4h}', or to the receivers \
            in a configuration file, whose other keys apply too.
            """, valueName: "receiver|file")
    }

    static var testNotify: ArgumentHelp {
        "Send a test message to each receiver, print the outcomes, and exit: with status 1 if one failed."
    }
}

extension [Receiver] {
    /// Carries out `--test-notify`.
    func sendTests(from origin: PhiNotifications.Origin) throws {
        guard !isEmpty else {
            Console.error(
                "the configuration has no receiver: add, for example, --notify slack=URL"
            )
            throw ExitCode(2)
        }
        let failures = try count { receiver in
            let failure = try receiver.sendTest(from: origin, output: Console.passOn)
            Console.print("\(receiver.name.escapingControls): \(failure.map { "failed: \($0)" } ?? "delivered")")
            return failure != nil
        }
        if FileStatus(of: "/lib/systemd/system/phi.service") != nil {
            Console.note(
                "This test ran as you, and not in the sandbox of the systemd service, which may forbid a command or a file. "
                    + "To test the service, reload it, run 'phi beat --once --node test/alert -- false', "
                    + "and end that alert with 'phi forget test/alert'.")
        }
        if failures > 0 { throw ExitCode(1) }
    }
}
