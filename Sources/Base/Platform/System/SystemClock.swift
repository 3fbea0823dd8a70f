/// The clocks of the system, in nanoseconds. Each counts from an origin of its own.
package enum SystemClock {
    /// Never goes back, and is unrelated to the date. It stands still while the machine is suspended.
    package static var monotonic: Int64 { read(CLOCK_MONOTONIC) }

    /// Like `monotonic`, but continues while the machine is suspended.
    package static var boot: Int64 { read(CLOCK_BOOTTIME) }

    /// Processor time of all threads of this process.
    package static var processTime: Int64 { read(CLOCK_PROCESS_CPUTIME_ID) }

    /// Unix time. It can be set forward and back.
    package static var wall: Int64 { read(CLOCK_REALTIME) }

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
