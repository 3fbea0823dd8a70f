import Dispatch
import PhiAccrual
import PhiClient
import PhiPlatform
import Synchronization
import Testing

@testable import HeartbeatPublisher
@testable import PhiDetectorService

private let handled = Atomic<Int>(0)

/// Each case has a process of its own, because signals concern the whole process.
@Suite struct `The goodbye of a Swift program` {
    /// Starts a node, and says goodbye after the program has handled the signal.
    /// - Parameter handle: Sets the program's handlers, and returns what must live as long as they do.
    private static func causeOfGoodbye(after signal: Int32, handle: () -> Any?) async throws -> String? {
        let stage = try Stage()
        defer { stage.service.stop() }
        let node = try stage.publisher("n")
        let handlers = handle()
        defer { withExtendedLifetime(handlers) {} }
        while !(await node.waitUntilKnown()) || !SigtermWitness.isWatching {
            try await Task.sleep(for: .milliseconds(10))
        }
        // Dispatch registers a source a moment after it was made, so the first signal may go unnoticed.
        while handled.load(ordering: .relaxed) == 0 || signal == SIGTERM && SigtermWitness.count == 0 {
            kill(getpid(), signal)
            try await Task.sleep(for: .milliseconds(50))
        }
        await node.leave()
        let events = PhiEvents(from: stage.service.endpoints.events[0], control: stage.control, start: .beginning)
        for try await case .transition(let change) in events where change.to == .left { return change.cause }
        throw CancellationError()
    }

    private static func setHandlers() -> Any? {
        handled.store(0, ordering: .relaxed)
        for number in [SIGTERM, SIGINT] { signal(number) { _ in handled.add(1, ordering: .relaxed) } }
        return nil
    }

    private static func makeSources() -> Any? {
        [SIGTERM, SIGINT].map { number in
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number)
            source.setEventHandler { handled.add(1, ordering: .relaxed) }
            source.activate()
            return source
        }
    }

    @Test(.timeLimit(.minutes(2))) func `is a stop after SIGTERM`() async {
        await #expect(processExitsWith: .success) {
            let cause = try await Self.causeOfGoodbye(after: SIGTERM, handle: Self.setHandlers)
            #expect(cause == "stopped")
        }
        await #expect(processExitsWith: .success) {
            let cause = try await Self.causeOfGoodbye(after: SIGTERM, handle: Self.makeSources)
            #expect(cause == "stopped")
        }
    }

    @Test(.timeLimit(.minutes(2))) func `is none after Ctrl-C`() async {
        await #expect(processExitsWith: .success) {
            let cause = try await Self.causeOfGoodbye(after: SIGINT, handle: Self.setHandlers)
            #expect(cause == nil)
        }
        await #expect(processExitsWith: .success) {
            let cause = try await Self.causeOfGoodbye(after: SIGINT, handle: Self.makeSources)
            #expect(cause == nil)
        }
    }
}
