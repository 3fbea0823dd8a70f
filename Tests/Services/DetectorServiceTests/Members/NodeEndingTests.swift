import HeartbeatPublisher
import HeartbeatPublisherLifecycle
import Logging
import PhiClient
import PhiDetectorService
import ServiceLifecycle
import Testing

@Suite(.timeLimit(.minutes(5))) struct `The end of a Swift node` {
    private enum DatabaseError: Error { case refused(password: String) }
    private struct Server: Service {
        var fails = false
        func run() async throws {
            if fails { throw DatabaseError.refused(password: "secret") }
            try await gracefulShutdown()
        }
    }
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    @Test func `is a failure if another service of its group throws`() async throws {
        let last = try await lastTransition { node in
            try await ServiceGroup(services: [Server(fails: true), node], logger: logger).run()
        }
        #expect(last.to == .suspected && last.explanation.contains("without a graceful shutdown"))
    }

    @Test func `names the error of a group that it runs, but not its values`() async throws {
        let last = try await lastTransition { node in
            try await node.run(ServiceGroup(services: [Server(fails: true)], logger: logger))
        }
        #expect(last.explanation.contains("DatabaseError: refused") && !last.explanation.contains("secret"))
    }

    @Test(arguments: [.leave, .fail] as [HeartbeatPublisher.Cancellation])
    func `is what the program has chosen for a cancellation`(choice: HeartbeatPublisher.Cancellation) async throws {
        let last = try await lastTransition { node in
            try await cancelled { try await node.run(Server(), onCancellation: choice) }
        }
        #expect(last.to == (choice == .leave ? .left : .suspected))
    }

    @Test func `is a goodbye if it is cancelled outside a group`() async throws {
        let last = try await lastTransition { node in try await cancelled { await node.run() } }
        #expect(last.to == .left)
    }

    @Test func `is no goodbye if its work hung`() async throws {
        let last = try await lastTransition(pulseTimeout: .milliseconds(200)) { node in
            try await Task.sleep(for: .milliseconds(300))
            try await cancelled { try await node.run(Server()) }
        }
        #expect(last.to == .suspected)
    }

    private func cancelled(_ work: @escaping @Sendable () async throws -> Void) async throws {
        let task = Task { try await work() }
        task.cancel()
        try await task.value
    }

    private func lastTransition(
        pulseTimeout: Duration? = nil, after life: (HeartbeatPublisher) async throws -> Void
    ) async throws -> TransitionMessage {
        let stage = try Stage()
        defer { stage.service.stop() }
        let node = try HeartbeatPublisher(
            group: "edge", node: "n", to: [stage.heartbeats], every: .milliseconds(pulseTimeout == nil ? 1000 : 100),
            pulseTimeout: pulseTimeout)
        repeat { node.pulse() } while await !node.waitUntilKnown(within: .milliseconds(50))
        try? await life(node)
        if pulseTimeout != nil { try stage.shortenTimeouts() }
        let events = PhiEvents(from: stage.service.endpoints.events[0], control: stage.control, start: .beginning)
        for try await case .transition(let change) in events where !change.to.isUp { return change }
        throw CancellationError()
    }
}
