import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiHeartbeatProtocol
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
