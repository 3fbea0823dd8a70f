import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// The thread that watches the connections of a service, and ends those that `ConnectionGuard` decides to end.
///
/// It finds them by asking the system, and not through libzmq, whose own threads are busy when a peer floods them.
package final class ConnectionWatch: Sendable {
    /// The ports of a service.
    package struct Ports: Sendable {
        private var bound: [UInt16: ServicePort] = [:]
        /// Of nodes to which the service connects.
        private var remote: Set<UInt16> = []

        package init() {}
        package mutating func add(bound endpoints: [Endpoint], as port: ServicePort) {
            for number in endpoints.compactMap(\.port) { bound[number] = port }
        }
        package mutating func add(connected endpoints: [Endpoint]) { remote.formUnion(endpoints.compactMap(\.port)) }

        /// Nil for a connection that is not the service's.
        func port(of connection: TCPConnection) -> ServicePort? {
            bound[connection.localPort] ?? (remote.contains(connection.peerPort) ? .heartbeats : nil)
        }
        func isForNodes(_ listener: TCPListener) -> Bool { bound[listener.port]?.isForNodes ?? false }
    }
    /// What happened since the last report.
    package struct Report: Sendable {
        package var connections: Int
        /// Those among them to the port for events.
        package var subscribers: Int
        package var isAccepting: Bool
        package var residentBytes: Int
        package var memoryLimit: Int
        package var cuts: [ConnectionGuard.Reason: Int]
        package var reset: ServicePort?
    }

    /// How often freed memory is given back while memory is short: other threads wait for it.
    private static let returnInterval: Duration = .milliseconds(500)

    private let stopping: WakeUp
    private let thread: SocketThread

    /// - Parameters:
    ///   - memoryLimit: The limit at present, in bytes, with so many connections of nodes.
    ///   - deliver: Called on the watching thread, at least every five seconds.
    package init(
        _ ports: Ports, _ guardian: ConnectionGuard, delivered: DeliveredBytes,
        memoryLimit: @escaping @Sendable (_ connections: Int) -> Int,
        report deliver: @escaping @Sendable (Report, Instant) -> Void
    ) throws(ZeroMQError) {
        let stopping = try WakeUp()
        self.stopping = stopping
        thread = try SocketThread(name: "phi-guard") {
            guard let process = ProcessView() else { return }
            var loop = EventLoop(until: stopping)
            var (guardian, connections, counts) = (guardian, 0, (all: 0, subscribers: 0))
            var (now, bytes, limit) = (MonotonicClock.now, process.residentBytes, memoryLimit(0))
            var schedule = WatchSchedule(maxConnections: guardian.maxConnections, resident: bytes, at: now)
            var returned = now
            func report(_ decision: ConnectionGuard.Decision) {
                deliver(
                    Report(
                        connections: counts.all, subscribers: counts.subscribers, isAccepting: guardian.isAccepting,
                        residentBytes: bytes, memoryLimit: limit,
                        cuts: decision.cuts.reduce(into: [:]) { $0[$1.reason, default: 0] += 1 },
                        reset: decision.reset), now)
            }
            // Waiting fails only for sockets, and this loop has none.
            while (try? loop.wait(until: schedule.nextLook(resident: bytes, limit: limit, at: MonotonicClock.now)))
                != nil,
                !loop.isStopped
            {
                (now, bytes, limit) = (MonotonicClock.now, process.residentBytes, memoryLimit(connections))
                let step = schedule.step(
                    resident: bytes, descriptors: process.descriptorCount, isShort: bytes > limit || guardian.isShort,
                    isAccepting: guardian.isAccepting, at: now)
                if step == .report { report(ConnectionGuard.Decision()) }
                guard step == .examine else { continue }
                let (all, listeners) = process.connections()
                let observations = all.compactMap { connection in
                    ports.port(of: connection).map { ConnectionGuard.Observation(connection, at: $0) }
                }
                connections = observations.count { $0.port.isForNodes }
                counts = (observations.count, observations.count { $0.port == .events })
                limit = memoryLimit(connections)
                let memory = ConnectionGuard.Memory(resident: bytes, limit: limit, delivered: delivered.removeAll())
                let wasAccepting = guardian.isAccepting
                let decision = guardian.check(observations, memory, at: now)
                // Also listeners that were opened meanwhile.
                if !wasAccepting || !guardian.isAccepting {
                    for listener in listeners where ports.isForNodes(listener) {
                        listener.setAccepting(guardian.isAccepting)
                    }
                }
                for cut in decision.cuts { cut.connection.cut() }
                report(decision)
                delivered.setCounting(guardian.isShort)
                guard guardian.isShort, now - returned >= Self.returnInterval else { continue }
                returned = now
                ProcessMemory.returnFreed()
            }
        }
    }

    deinit { stopping.signal() }

    package func stop() {
        stopping.signal()
        thread.join()
    }
}

/// How many bytes of each connection reached the service. Counted only while memory is short, since it costs time for each
/// message.
package final class DeliveredBytes: Sendable {
    private let counting = Atomic<Bool>(false)
    private let bytes = Mutex<[Int32: Int]>([:])

    package init() {}

    package var isCounting: Bool { counting.load(ordering: .relaxed) }
    func setCounting(_ isCounting: Bool) { counting.store(isCounting, ordering: .relaxed) }

    /// - Parameter counts: By the descriptor of the connection.
    package func add(_ counts: [Int32: Int]) { bytes.withLock { $0.merge(counts, uniquingKeysWith: +) } }
    func removeAll() -> [Int32: Int] {
        bytes.withLock { bytes in
            defer { bytes = [:] }
            return bytes
        }
    }
}

extension Message {
    /// Counts the frame's bytes for the connection on which it arrived.
    package borrowing func count(in received: inout [Int32: Int]?) {
        guard let descriptor = sourceFileDescriptor else { return }
        let encryption = userNumber == nil ? 0 : Socket.encryptionSize
        received?[descriptor, default: 0] += count + 2 + encryption  // with a short frame's length and flags
    }
}

extension ConnectionWatch {
    /// Memory of a node's connection with keys, in bytes. A new one takes half: libzmq's queue grows during its first 512 messages.
    package static let bytesPerConnection = 80_000
    /// How many connections the system's limit on open files allows a service, which needs some for its own files.
    package static var maxConnections: Int {
        let files = openFileLimit
        return max(1, files - min(256, max(48, files / 4)))
    }
}
