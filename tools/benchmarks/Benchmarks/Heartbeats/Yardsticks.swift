import Benchmark
import Floors
import PhiAccrual

/// A detector that only notes heartbeats when they arrive, and checks all nodes once a second.
protocol PolledDetector {
    mutating func receive(_ keys: ArraySlice<UInt64>, at now: Int64)
    /// The number of suspected nodes.
    func poll(at now: Int64) -> Int
    var bytes: Int { get }
}

/// Drives such a detector with the stream that all detectors get.
struct PolledStream<Polled: PolledDetector>: Workload {
    let heartbeats = 1000
    private(set) var bytesPerNode: Int?
    private var detector: Polled
    private var stream: HeartbeatStream
    private var segment = Segment()
    private var keys: [UInt64] = []
    private var nextPoll: Int64 = 0  // ns

    init(_ detector: Polled, nodes: Int, warmUp: Int) {
        self.detector = detector
        stream = HeartbeatStream(nodes: nodes, seed: 1)
        for _ in 0..<nodes * warmUp / heartbeats {
            prepare()
            run()
        }
        bytesPerNode = self.detector.bytes / nodes
    }

    mutating func prepare() {
        segment = stream.next(heartbeats)
        keys = segment.heartbeats.map(\.key.rawValue)
    }

    mutating func run() {
        for batch in segment.batches {
            while nextPoll <= batch.now.nanoseconds {
                blackHole(detector.poll(at: nextPoll))
                nextPoll += 1_000_000_000
            }
            detector.receive(keys[batch.range], at: batch.now.nanoseconds)
        }
    }
}

/// One of the detectors in `floors.h`.
final class FloorDetector: PolledDetector {
    struct OutOfMemory: Error {}
    private let detector: OpaquePointer

    init(nodes: Int, hasWindows: Bool) throws {
        guard let detector = floor_create(nodes, hasWindows) else { throw OutOfMemory() }
        self.detector = detector
    }
    deinit { floor_destroy(detector) }

    func receive(_ keys: ArraySlice<UInt64>, at now: Int64) {
        keys.withUnsafeBufferPointer { keys in
            if let first = keys.baseAddress { floor_receive(detector, first, keys.count, now) }
        }
    }
    func poll(at now: Int64) -> Int { floor_poll(detector, now) }
    var bytes: Int { floor_bytes(detector) }
}

/// The work of Cassandra's `FailureDetector`: a hash map of rings with a thousand gaps, and the silence over their mean as φ.
///
/// It reads the clock for each heartbeat and each check, as Cassandra does, but computes with the time of the stream. It has
/// neither Cassandra's locks nor a garbage collector.
struct CassandraLikeDetector: PolledDetector {
    private final class Ring {
        static var capacity: Int { 1000 }
        var gaps = InlineArray<1000, Int64>(repeating: 0)  // ns
        var (next, count, sum) = (0, 0, Int64(0))
        var mean = 0.0  // ns
        var last: Int64  // ns

        init(at now: Int64) { last = now }

        func add(_ gap: Int64) {
            sum += gap - gaps[next]
            gaps[next] = gap
            (next, count) = (next + 1 == Self.capacity ? 0 : next + 1, min(count + 1, Self.capacity))
            mean = Double(sum) / Double(count)
        }
    }
    private static var maxGap: Int64 { 2_000_000_000 }  // ns
    private var rings: [UInt64: Ring] = [:]

    mutating func receive(_ keys: ArraySlice<UInt64>, at now: Int64) {
        for key in keys {
            blackHole(SuspendingClock.now)
            guard let ring = rings[key] else {
                let ring = Ring(at: now)
                ring.add(Self.maxGap)
                rings[key] = ring
                continue
            }
            if now - ring.last <= Self.maxGap { ring.add(now - ring.last) }
            ring.last = now
        }
    }

    func poll(at now: Int64) -> Int {
        rings.keys.count { key in
            blackHole(SuspendingClock.now)
            return rings[key].map { 0.434 * Double(now - $0.last) / $0.mean > 8 } ?? false
        }
    }

    var bytes: Int { rings.count * (Ring.capacity * 8 + 56) + rings.capacity * 16 }
}
