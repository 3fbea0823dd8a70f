import PhiCLinux

/// Tells which of many files can be read or written, with epoll.
///
/// The cost of a look does not grow with the number of files. Not for use by several threads.
package final class ReadinessSet {
    package struct Interest: OptionSet, Sendable {
        package let rawValue: UInt8
        package init(rawValue: UInt8) { self.rawValue = rawValue }
        package static let read = Interest(rawValue: 1)
        package static let write = Interest(rawValue: 2)
    }
    /// Readable when one of the files is ready.
    package let fileDescriptor: Int32

    /// - Throws: If the limit on open files is reached.
    package init() throws(TimerError) {
        fileDescriptor = epoll_create1(Int32(EPOLL_CLOEXEC))
        guard fileDescriptor >= 0 else { throw TimerError(code: errno) }
    }

    deinit { close(fileDescriptor) }

    /// Watches a file from now on, or for something else than before. Closing it ends that.
    /// - Parameter token: Returned when it is ready.
    package func watch(_ descriptor: Int32, for interest: Interest, as token: UInt64) {
        var event = epoll_event()
        event.events =
            (interest.contains(.read) ? EPOLLIN.rawValue : 0) | (interest.contains(.write) ? EPOLLOUT.rawValue : 0)
        event.data.u64 = token
        if epoll_ctl(fileDescriptor, EPOLL_CTL_MOD, descriptor, &event) != 0 {
            _ = epoll_ctl(fileDescriptor, EPOLL_CTL_ADD, descriptor, &event)
        }
    }

    /// Watches an open file no longer.
    package func ignore(_ descriptor: Int32) {
        _ = epoll_ctl(fileDescriptor, EPOLL_CTL_DEL, descriptor, nil)
    }

    /// The tokens of files that are ready now, and for what; at most 256. An error counts as ready for both, since reading and writing
    /// report it.
    package func ready() -> [(token: UInt64, interest: Interest)] {
        var events = [epoll_event](repeating: epoll_event(), count: 256)
        let count = epoll_wait(fileDescriptor, &events, Int32(events.count), 0)
        let failed = EPOLLERR.rawValue | EPOLLHUP.rawValue
        return events.prefix(Int(max(0, count))).map { event in
            var interest: Interest = []
            if event.events & (EPOLLIN.rawValue | failed) != 0 { interest.insert(.read) }
            if event.events & (EPOLLOUT.rawValue | failed) != 0 { interest.insert(.write) }
            return (event.data.u64, interest)
        }
    }
}
