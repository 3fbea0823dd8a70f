import Foundation
import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiTestSupport
import PhiZeroMQ
import Testing

/// A running detector and its endpoints.
struct RunningDetector {
    let program: RunningProgram
    let heartbeats: String
    let events: String
    let control: String
}

/// The program that sends a node's heartbeats: `phi beat` or the Python example.
enum NodeKind: String, CaseIterable, Sendable {
    case phi, python

    /// The kinds that can run on this machine.
    static let available = allCases.filter { $0 != .python || TestBed.hasPython }
}

extension TestBed {
    /// Options with which no delay of a program causes a suspicion. A node is then suspected only if it reports a failure, or
    /// if the test shortens its timeout: see `RunningDetector.suspicion`.
    static let patience = ["--level", "suspect=timeout=1h", "--on-close", "off"]
    /// The value of `--for` for a program that runs until its test ends it.
    static let lifetime = "2h"
    /// A fixed timeout of three seconds for the adaptive model. Without `after`, a large swarm shortens the timeout to about 1.2 s, and
    /// a busy machine then causes suspicions.
    static let threeSecondLevel = ["--level", "suspect=mistakes=1/1h,after=3s,within=3s"]

    /// Starts a detector with `patience` on free ports, and waits until it is ready.
    func detector(
        _ arguments: String..., heartbeats: String? = "tcp://127.0.0.1:*", events: String = "tcp://127.0.0.1:*",
        control: String = "tcp://127.0.0.1:*", openFiles: Int? = nil
    ) async throws -> RunningDetector {
        try await detector(
            Self.patience + arguments, model: nil, heartbeats: heartbeats, events: events, control: control,
            openFiles: openFiles)
    }
    /// The same without `patience`.
    /// - Parameter model: Value of `--detector`; nil for the default.
    func detector(
        _ arguments: [String], model: String?, heartbeats: String? = "tcp://127.0.0.1:*",
        events: String = "tcp://127.0.0.1:*", control: String = "tcp://127.0.0.1:*", openFiles: Int? = nil
    ) async throws -> RunningDetector {
        let all =
            ["detect", "--http", "off", "--events", events, "--control", control]
            + (model.map { ["--detector", $0] } ?? []) + (heartbeats.map { ["--heartbeats", $0] } ?? []) + arguments
        let program = try openFiles.map { try phi(openFiles: $0, all) } ?? phi(all)
        let ready = try await program.note("ready") { $0.contains("message=ready") }
        return RunningDetector(
            program: program, heartbeats: value(of: "heartbeats", in: ready), events: value(of: "events", in: ready),
            control: value(of: "control", in: ready))
    }

    /// The value of a key in a line of `key=value` pairs; empty if the key is missing.
    func value(of key: String, in line: String) -> String {
        let field = line.split(separator: " ").first { $0.hasPrefix(key + "=") }
        let value = field?.dropFirst(key.count + 1) ?? ""
        return value == "\"\"" ? "" : String(value)
    }

    /// Starts a node that sends heartbeats until it is stopped.
    func node(_ kind: NodeKind, _ name: String, to detector: RunningDetector) throws -> RunningProgram {
        switch kind {
        case .phi: try beat(name, to: detector)
        case .python: try pythonNode(name, to: detector.heartbeats)
        }
    }
    func beat(_ node: String, to detector: RunningDetector, every interval: String = "300ms") throws -> RunningProgram {
        try beat(node, to: [detector.heartbeats], every: interval)
    }
    func beat(_ node: String, to endpoints: [String], every interval: String) throws -> RunningProgram {
        try phi(
            ["beat", "--group", "lab", "--node", node, "--every", interval, "--for", Self.lifetime]
                + endpoints.flatMap { ["--to", $0] })
    }
    /// Starts a node that reports a failure when it gets SIGUSR1, which ends its program.
    func failingNode(_ node: String, to detector: RunningDetector) throws -> RunningProgram {
        try phi(
            "beat", "--to", detector.heartbeats, "--group", "lab", "--node", node, "--every", "300ms", "--", "sleep",
            "7200")
    }
    func pythonNode(_ node: String, to endpoint: String, every seconds: Double = 0.3) throws -> RunningProgram {
        try python(.example("node"), endpoint, "lab", node, "\(seconds)")
    }

    /// Starts a subscriber and waits until it has the current state. It misses no event from then on.
    func watch(_ detector: RunningDetector) async throws -> RunningProgram {
        let watch = try phi(
            "watch", "--json", "--from", detector.events, "--control", detector.control, "--for", Self.lifetime)
        _ = try await watch.note("up to date") { $0.hasPrefix("up to date") }
        return watch
    }
    /// The same with the Python example.
    func pythonSubscriber(_ detector: RunningDetector) async throws -> RunningProgram {
        let subscriber = try python(.example("subscriber"), detector.events, detector.control)
        _ = try await subscriber.note("up to date") { $0.hasPrefix("up to date") }
        return subscriber
    }

    /// Starts a command that sends requests. By default, it would wait only three seconds for an answer.
    func command(_ arguments: String..., at control: String) throws -> RunningProgram {
        try command(arguments, at: control)
    }
    func command(_ arguments: [String], at control: String) throws -> RunningProgram {
        try phi(arguments + ["--control", control, "--timeout", "\(testTimeout.components.seconds)s"])
    }
}

extension RunningProgram {
    /// Lines of standard error, without the remark of a command that its answer is slow.
    var errorsWithoutDelay: [String] { errors.filter { !$0.contains("yet. Large fleets take longer.") } }

    /// Waits for the end of a node with a short life, and returns whether a detector heard it.
    ///
    /// Such a node waits at least 0.4 s for its connection, and says so if that was in vain. Only a busy machine may need longer.
    func wasHeardInShortLife() async throws -> Bool {
        _ = try await exit()
        guard errors.contains(where: { $0.contains("no detector receives") }) else { return true }
        #expect(!TestRun.judgesRealTime && .now - startTime >= .milliseconds(400), "\(command): \(errors)")
        return false
    }
}

// MARK: Suspicions on request

extension RunningDetector {
    /// Sets a fixed timeout at level `suspect`; nil removes it.
    func setTimeout(_ timeout: Duration?, for scope: PolicyScope) throws {
        let policy = try timeout.map { try Policy(timeout: $0) }
        let _: TuneAnswer = try request(.tune(TuneRequest(level: "suspect", policy: policy, scope: scope)))
    }

    /// Waits until a node that the test has killed or stopped is suspected. Its timeout is a second, but only during this call.
    @discardableResult
    func suspicion(of node: String, seenBy watch: RunningProgram, after earlier: TransitionMessage? = nil) async throws
        -> TransitionMessage
    {
        let scope = PolicyScope.node(try NodeIdentity(group: "lab", name: node))
        try setTimeout(.seconds(1), for: scope)
        let suspicion = try await watch.transition(of: node, to: .suspected, after: earlier)
        try setTimeout(nil, for: scope)
        return suspicion
    }
}

// MARK: The detector's own reports

// A client belongs to one thread, and a waiting test may change threads: each request opens its own client.
extension RunningDetector {
    func request<Answer: Codable & Sendable>(_ request: DetectorRequest) throws -> Answer {
        var client = try ControlClient(endpoint: TestKeys.endpoint(control))
        return try client.request(request, within: testTimeout)
    }
    var status: StatusAnswer { get throws { try request(.status) } }

    /// Returns once the detector's uptime has grown by `seconds`, by its own clock.
    func waitForUptime(for seconds: Double) async throws {
        let end = try status.uptimeSeconds + seconds
        try await Task.sleep(for: .seconds(seconds))
        try await eventually("the detector was at work for \(seconds) s") {
            try status.uptimeSeconds >= end
        }
    }

    /// All events that the detector has published up to now, as `watch` printed them.
    func eventsUpToNow(in watch: RunningProgram) async throws -> [EventMessage] {
        let last = try status.sequence
        return try await watch.events { events in
            events.last.map { $0.place.sequence >= last } ?? (last == 0) ? events : nil
        }
    }

    /// Whether the detector has reported a pause of its own, as on a machine with more work than cores. It extends
    /// node timeouts after a pause.
    func wasStopped(seenBy watch: RunningProgram) async throws -> Bool {
        // Only the log has a pause from before the subscriber's start, and the next ones are summed up for a minute.
        try await eventsUpToNow(in: watch).contains { $0.notice?.code == "detector-paused" }
            || program.errors.contains { $0.contains("detector was paused") }
    }

    /// Expects that a node was suspected exactly at its deadline: not a nanosecond sooner, and later only if the
    /// detector reports a pause of its own.
    func expectPunctual(_ suspicion: TransitionMessage, in watch: RunningProgram) async throws {
        let allowed = try #require(suspicion.threshold.seconds)
        #expect(suspicion.silenceSeconds >= allowed)
        let wasStopped = try await wasStopped(seenBy: watch)
        #expect(suspicion.silenceSeconds == allowed || wasStopped, "\(suspicion)")
    }
}
