import PhiAccrual
import PhiEventLoop
import PhiEvents

/// The clocks of a service, which tests can replace. Verdicts rest only on the monotonic clock, because the others may jump.
///
/// The threads that wait for the disk, for receivers of alerts, and for the system's connections keep the system's clocks.
struct ServiceClocks: Sendable {
    var monotonic = LoopClock.system
    var boot: @Sendable () -> Instant
    /// Unix nanoseconds.
    var wall: @Sendable () -> Int64

    static let system = ServiceClocks(boot: { BootClock.now }, wall: { WallClock.now })

    var now: Instant { monotonic.now }

    /// Present offset from the monotonic clock to civil time, in nanoseconds.
    var civilOffset: Int64 { wall().subtractingSaturated(now.nanoseconds) }

    var time: ServiceTime { ServiceTime(now: now, civilOffset: civilOffset) }

    func civilTime(of instant: Instant) -> Timestamp { time.civil(of: instant) }

    /// All clocks at one moment; nil if the thread was held up between two readings, which would look like a jump.
    var reading: ClockReading? {
        let start = now
        let reading = ClockReading(monotonic: start, boot: boot(), wall: wall())
        return now - start < .milliseconds(2) ? reading : nil
    }
}

/// One reading of the clocks.
struct ServiceTime: Sendable {
    let now: Instant
    /// From instants to civil time, in nanoseconds.
    let civilOffset: Int64

    var civil: Timestamp { civil(of: now) }

    func civil(of instant: Instant) -> Timestamp {
        Timestamp(unixNanoseconds: instant.nanoseconds.addingSaturated(civilOffset))
    }
}
