import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiComparison
import PhiConfiguration
import PhiNotifications
import PhiPlatform

/// The options of `phi watch` that make it send incidents to receivers.
struct NotifyOptions: ParsableArguments {
    @Option(
        name: .customLong("notify"),
        help: ArgumentHelp(
            "Send incidents to the receivers in this configuration file. The filters of events do not apply to them.",
            valueName: "file"))
    var file: String?
    @Option(
        help: ArgumentHelp(
            "Directory that keeps incidents and what was delivered over a restart (default: 'state' in the file).",
            valueName: "dir"))
    var state: String?
    @Flag(help: .testNotify)
    var testNotify = false

    func validate() throws {
        guard file == nil, state != nil || testNotify else { return }
        throw ValidationError(
            "\(testNotify ? "--test-notify" : "--state") needs --notify with the file of the receivers")
    }

    /// The file as it is now; nil without one.
    func read() throws -> NotifyFile? {
        try file.map {
            let read = try NotifyFile(InputFile.contents(ofFile: $0, upTo: ConfigurationSources.maxFileSize), named: $0)
            for warning in read.warnings { Console.note(warning) }
            return read
        }
    }
}

extension ArgumentHelp {
    static var testNotify: ArgumentHelp {
        "Send a test message to each receiver, print the outcomes, and exit: with status 1 if one failed."
    }
}

extension [Receiver] {
    /// Carries out `--test-notify`.
    ///
    /// - Parameter scope: The setting `incidents.scope`. Without it, the host name stands in for the scope of a running process.
    func sendTests(scope: String?, page: String?) throws {
        let origin = Origin(scope: scope ?? Machine.name, page: page)
        guard !isEmpty else {
            Console.error(
                "the configuration has no receiver: add, for example, notify: [{alertmanager: 'http://localhost:9093'}]"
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
