import PhiPlatform
import Synchronization

/// Passes arrivals to a `QualityRecorder` on a second thread, in order. Recording them is a tenth of the work of a replay.
struct BackgroundQualityRecorder: ~Copyable {
    private final class Shared: Sendable {
        let recorder: Mutex<QualityRecorder>
        init(_ recorder: QualityRecorder) { self.recorder = Mutex(recorder) }
    }
    /// Enough that the start of a thread for each block does not count.
    private static let blockSize = 8192

    private let shared: Shared
    private var block: [JudgedArrival] = []
    private var work = BackgroundWork(name: "phi-quality")

    init(_ recorder: QualityRecorder) { shared = Shared(recorder) }

    @inline(__always) mutating func record(_ arrival: JudgedArrival) {
        block.append(arrival)
        if block.count == Self.blockSize { flush() }
    }

    /// The recorder, once it has all arrivals so far.
    mutating func waitForRecorder() -> QualityRecorder {
        flush()
        work.wait()
        return shared.recorder.withLock { $0 }
    }

    private mutating func flush() {
        work.start { [shared, block] in
            shared.recorder.withLock { for arrival in block { $0.record(arrival) } }
        }
        block = []
        block.reserveCapacity(Self.blockSize)
    }
}
