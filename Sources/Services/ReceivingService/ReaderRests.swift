import PhiAccrual
import PhiCListenerHooks
import PhiZeroMQ
import Synchronization

/// Makes the thread of libzmq that reads heartbeats share the rests of the loop that receives them.
///
/// That thread would wake for each segment, which costs more than the heartbeat in it. While `RestRule` lets the loop rest, it reads
/// only shortly before the loop wakes. `reader_rests.h` says how. It serves no other sockets, so events and replies wait for no rest.
package struct ReaderRests: Sendable {
    /// When the reader reads, and until when it may rest in between.
    package struct Schedule: Hashable, Sendable {
        package let reading: Instant
        package let period: Duration
        package let end: Instant

        package init(reading: Instant, period: Duration, end: Instant) {
            (self.reading, self.period, self.end) = (reading, period, end)
        }

        /// It reaches into the loop's next rest, because the reader goes back to sleep before the loop has decided about that one.
        ///
        /// - Parameter wakeUp: When the loop has work to do in any case. The reader is awake by then.
        package init(following rest: Range<Instant>, wakeUp: Instant?) {
            let length = rest.upperBound - rest.lowerBound
            let lead = ReaderRests.lead(before: length)
            period = min(length, RestRule.longestOfDetector)
            reading = rest.upperBound - lead
            end = min(rest.upperBound + period, wakeUp ?? .never) - lead
        }
    }

    private static let numbersGiven = Atomic<UInt32>(0)

    private let number: UInt32

    /// Nil unless `makeContext` has made the context.
    package init?(of context: Context) {
        guard let reader = context.readerNumber else { return nil }
        number = UInt32(reader)
    }

    /// A context whose heartbeats have a thread of their own.
    package static func makeContext() throws(ZeroMQError) -> Context {
        try Context(readerNumber: Int32(numbersGiven.wrappingAdd(1, ordering: .relaxed).oldValue % UInt32(PHI_READERS)))
    }

    /// How long before the end of a rest the reader begins. A heartbeat that arrives just afterwards waits so much longer.
    package static func lead(before rest: Duration) -> Duration { min(rest, RestRule.longestOfDetector) / 4 }

    package func follow(_ schedule: Schedule) {
        phi_allow_rests(number, schedule.reading.nanoseconds, schedule.period.nanoseconds, schedule.end.nanoseconds)
    }

    /// Wakes the reader. Call it before a silence is judged.
    ///
    /// - Returns: What stands for the bytes that its rest has left in the system's queues; nil once it has read them.
    package func end() -> UnreadBytes? {
        let rest = UInt64(phi_end_rests(number))
        return rest == 0 ? nil : UnreadBytes(connection: -1, positions: rest..<rest + 1)
    }
}
