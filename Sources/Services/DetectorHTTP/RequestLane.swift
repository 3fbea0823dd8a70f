import PhiEvents

/// Lets one request at a time reach the service, and then pauses for three times as long as it took. So clients that ask without end use a
/// bounded share of the service's threads.
actor RequestLane {
    private let capacity: Int
    private let timeLimit: Duration
    private var count = 0
    private var last: Task<Void, Never>?
    private var earliest = ContinuousClock.now

    private static let busy = ControlError(
        .busy, "the detector is answering other requests of this kind: try again in a second")
    private static let maxPause = Duration.milliseconds(200)
    /// A request that waited for longer has hardly a client any more, and a change must not come as a surprise.
    private static let maxDelay = Duration.seconds(10)

    /// - Parameters:
    ///   - capacity: How many requests may run or wait.
    ///   - timeLimit: From the arrival of a request until its answer. The connection must stay open for longer.
    init(capacity: Int, timeLimit: Duration) {
        self.capacity = capacity
        self.timeLimit = timeLimit
    }

    /// - Throws: `busy` if the lane is full, and `Failure.late` at the time limit.
    func run<Value: Sendable>(_ request: @escaping @Sendable () async throws -> Value) async throws -> Value {
        guard count < capacity else { throw Self.busy }
        count += 1
        let (answers, continuation) = AsyncThrowingStream<Value, any Error>.makeStream()
        last = Task(executorPreference: HTTPThread.shared) { [last, arrival = ContinuousClock.now] in
            await last?.value
            do { continuation.yield(try await self.perform(request, waitingSince: arrival)) } catch {
                continuation.finish(throwing: error)
            }
        }
        let timer = Task(executorPreference: HTTPThread.shared) { [timeLimit] in
            try await Task.sleep(for: timeLimit)
            continuation.finish()
        }
        defer { timer.cancel() }
        for try await answer in answers { return answer }
        throw Failure.late
    }

    private func perform<Value: Sendable>(
        _ request: @Sendable () async throws -> Value, waitingSince arrival: ContinuousClock.Instant
    ) async throws -> Value {
        defer { count -= 1 }
        if earliest > .now { try await Task.sleep(until: earliest) }
        let start = ContinuousClock.now
        guard start - arrival < Self.maxDelay else { throw Failure.late }
        defer { earliest = .now + min(Self.maxPause, (.now - start) * 3) }
        return try await request()
    }
}
