import PhiCLinux

/// A file descriptor of the kernel that becomes readable at an instant of `SystemClock.monotonic`: a timerfd.
package struct TimerDescriptor: ~Copyable {
    package let fileDescriptor: Int32

    /// - Throws: If the limit on open files is reached.
    package init() throws(TimerError) {
        let descriptor = timerfd_create(CLOCK_MONOTONIC, Int32(TFD_NONBLOCK) | Int32(TFD_CLOEXEC))
        guard descriptor >= 0 else { throw TimerError(code: errno) }
        fileDescriptor = descriptor
    }

    deinit { close(fileDescriptor) }

    /// Makes the file descriptor readable from `instant` on, in nanoseconds, at once if it has passed; nil disarms the
    /// timer.
    package borrowing func arm(at instant: Int64?) {
        var time = itimerspec()  // all zero disarms
        if let instant {
            let nanoseconds = max(1, instant)
            time.it_value.tv_sec = Int(nanoseconds / 1_000_000_000)
            time.it_value.tv_nsec = Int(nanoseconds % 1_000_000_000)
        }
        _ = timerfd_settime(fileDescriptor, Int32(TFD_TIMER_ABSTIME), &time, nil)
    }

    /// Acknowledges that the timer fired. The file descriptor is not readable again until the timer is armed.
    package borrowing func clear() {
        var expirations: UInt64 = 0
        _ = read(fileDescriptor, &expirations, 8)
    }
}

/// The system cannot create a timer.
package struct TimerError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The `errno` of the failed call.
    package let code: Int32
    package var description: String {
        "cannot create a timer: \(String(cString: strerror(code))); raise the limit on open files (ulimit -n)"
    }
}
