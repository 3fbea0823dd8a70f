import NIOCore
import PhiClient
import PhiDetectorService
import PhiEvents
import PhiRequests
import PhiRoles
import Synchronization

/// Asks the detector for the `MemberTables` of all listeners, and encodes the lines of each table once.
final class MemberBroadcasts: Sendable {
    /// Has one element for each call of `ready`.
    typealias Messages = AsyncThrowingStream<ByteBuffer, any Error>

    private struct State {
        var tables = MemberTables()
        var sinks: [MemberTables.Listener: Messages.Continuation] = [:]
    }
    private let state = Mutex(State())
    private let detector: ServedDetector
    private let start = ContinuousClock.now

    /// Changes gather for about this time, so that a busy fleet does not cause a request for each event.
    private static let period = Duration.milliseconds(100)

    init(of detector: ServedDetector) { self.detector = detector }

    func add(_ interest: MemberTables.Interest) -> (listener: MemberTables.Listener, messages: Messages) {
        let (messages, sink) = Messages.makeStream()
        return state.withLock { state in
            let listener = state.tables.add(interest)
            state.sinks[listener] = sink
            return (listener, messages)
        }
    }

    func remove(_ listener: MemberTables.Listener) {
        state.withLock { state in
            state.tables.remove(listener)
            state.sinks[listener] = nil
        }
    }

    /// The listener is ready for its next messages. They come when there is news, or at the next beacon.
    /// - Parameter sender: It has the rights of the listener's interest, and so may ask for all listeners of its table.
    func ready(_ listener: MemberTables.Listener, as sender: AccessRules.Holder?, at address: String?) throws {
        switch state.withLock({ $0.tables.ready(listener) }) {
        case .wait: break
        case .ask(let request):
            Task(executorPreference: HTTPThread.shared) { await self.perform(request, as: sender, at: address) }
        case .end(let lines):
            let messages = try Self.messages(of: lines)
            for sink in sinks(of: [listener]) {
                sink.yield(messages)
                sink.finish()
            }
        }
    }

    private func perform(_ request: MemberTables.Request, as sender: AccessRules.Holder?, at address: String?) async {
        var delivery = MemberTables.Delivery()
        do {
            switch request.urgency {
            case .first: break
            case .behind: try await Task.sleep(for: Self.period / 10)
            case .upToDate: try await Task.sleep(for: timeToNextRound)
            }
            let answer = try await answer(to: request.query, as: sender, at: address)
            delivery = state.withLock { $0.tables.apply(answer, to: request) }
            let messages = try Self.messages(of: delivery.lines)
            for sink in sinks(of: delivery.listeners) { sink.yield(messages) }
        } catch {
            let listeners =
                delivery.listeners.isEmpty ? state.withLock { $0.tables.abandon(request) } : delivery.listeners
            for sink in sinks(of: listeners) { sink.finish(throwing: error) }
        }
    }

    /// All tables ask at the same instants. So they reach the same place in the log even while it grows, and can become one.
    /// The time is at least half a period, in which the other listeners of a table can get ready.
    private var timeToNextRound: Duration {
        let rounds = (ContinuousClock.now - start) / Self.period
        return Self.period * ((rounds + 0.5).rounded(.up) - rounds)
    }

    private func answer(to query: MembersQuery, as sender: AccessRules.Holder?, at address: String?) async throws
        -> MemberTables.Answer
    {
        guard let monitor = detector.monitor else { throw CancellationError() }
        switch await monitor.answer(.members(query), of: sender, at: address) {
        case .success(let answer): return .page(try MembersPage(answer: answer))
        case .failure(let error):
            guard error.code == .busy || error.code == .refused else { throw error }
            return .silence(error.message)
        case nil: return .silence("The detector is stalled, and suspects no node at present.")
        }
    }

    private func sinks(of listeners: Set<MemberTables.Listener>) -> [Messages.Continuation] {
        state.withLock { state in listeners.compactMap { state.sinks[$0] } }
    }

    /// Without a line, a comment shows that the connection still works.
    private static func messages(of lines: [MemberLine]) throws -> ByteBuffer {
        guard !lines.isEmpty else { return ByteBuffer(staticString: ":\n\n") }
        var messages = ByteBuffer()
        for line in lines { messages.write(event: nil, json: try WireJSON.encode(line)) }
        return messages
    }
}

extension MembersPage {
    /// - Parameter answer: The field `ok` of a reply.
    fileprivate init(answer: [UInt8]) throws {
        let reply = try EventsReply(Array(#"{"id":0,"ok":"#.utf8) + answer + "}".utf8).answered()
        let header = try WireJSON.decode(ControlReply<Header>.self, from: reply.frameJSON).ok.answered()
        self.init(header, eventsOf: reply)
    }
}
