import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiNotifications
import PhiPlatform
import PhiPlatformFoundation

/// The temporary directory in which the demo records its detector.
struct DemoFolder {
    private let path: String
    var recording: String { "\(path)/recording" }

    init() throws {
        let parent = FileManager.default.temporaryDirectory.path
        var template = Array("\(parent)/phi-demo-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw CannotWrite(path: parent, code: errno) }
        path = String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    }

    /// A receiver that leaves the text of the first alert in this directory.
    func receiver() throws -> Receiver {
        let script =
            "cd \(path.quotedForShell) && printf %s \"$PHI_INCIDENT_TEXT\" > draft && { [ -e alert ] || mv draft alert; }"
        var receiver = Receiver(.exec, script)
        receiver.group = "demo"
        try receiver.complete()
        return receiver
    }

    /// Waits for the first alert, and returns its lines.
    func alert() async throws -> [Substring] {
        while true {
            if let text = readText(of: "\(path)/alert", size: 8192) { return text.split(separator: "\n") }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }

    /// Runs `phi replay` on the recording, and returns its transitions.
    func replay() throws -> [TransitionMessage] {
        let events = "\(path)/events.json"
        DemoScenario.announce("3. Replay: the recording gives the same verdicts again.", "replay \(recording)")
        try ReplayCommand.parse([recording, "--events", events]).run()
        return try (FileManager.default.contents(atPath: events) ?? Data()).split(separator: UInt8(ascii: "\n"))
            .compactMap { line in
                if case .transition(let change) = try EventMessage(json: Array(line)) { change } else { nil }
            }
    }
}

/// What a replay must repeat of a transition.
struct DemoVerdict: Equatable {
    private let node: String
    private let verdict: Verdict
    private let silence: Double

    init(_ change: TransitionMessage) {
        node = change.node
        verdict = change.to
        silence = change.silenceSeconds
    }
}
