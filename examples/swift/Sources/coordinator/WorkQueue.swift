import PhiClient
import Wire

/// Gives each worker one task at a time. It needs no timeout, because Phi says when a worker is gone.
actor WorkQueue {
    /// Has one result for each task.
    nonisolated let results: AsyncStream<Int>
    private let output: AsyncStream<Int>.Continuation
    private var waiting: [Int]
    private var workers: Set<Member> = []
    private var running: [Member: Task<Void, Never>] = [:]

    init(_ numbers: Range<Int>) {
        waiting = numbers.reversed()
        (results, output) = AsyncStream.makeStream()
    }

    func handle(_ change: MemberChange) {
        switch change {
        case .joined(let worker), .updated(let worker):
            workers.update(with: worker)
        case .lost(let worker, _):
            workers.remove(worker)
            running[worker]?.cancel()  // puts its task back
        case .live, .stale:
            break
        }
        assignTasks()
    }

    /// A worker that removes its label `port` finishes its task, and gets no further one.
    private func assignTasks() {
        for worker in workers where running[worker] == nil {
            guard let port = UInt16(worker.labels["port"] ?? ""), let number = waiting.popLast() else { continue }
            running[worker] = Task { await run(number, on: worker, at: port) }
        }
    }

    private func run(_ number: Int, on worker: Member, at port: UInt16) async {
        do {
            // Each attempt has its own socket, so the late answer of a lost worker reaches no one.
            let wire = try Wire()
            try wire.send(number, to: port)
            output.yield(try await wire.receive().number)
        } catch {
            waiting.append(number)
        }
        running[worker] = nil
        assignTasks()
    }
}
