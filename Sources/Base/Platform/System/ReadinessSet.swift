#if os(Linux)
    import PhiCLinux
#endif

/// Tells which of many files can be read or written: epoll on Linux, a kqueue on Apple's platforms.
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
        #if os(Linux)
            fileDescriptor = epoll_create1(Int32(EPOLL_CLOEXEC))
        #else
            fileDescriptor = kqueue()
        #endif
        guard fileDescriptor >= 0 else { throw TimerError(code: errno) }
    }

    deinit { close(fileDescriptor) }

    /// Watches a file from now on, or for something else than before. Closing it ends that.
    /// - Parameter token: Returned when it is ready.
    package func watch(_ descriptor: Int32, for interest: Interest, as token: UInt64) {
        #if os(Linux)
            var event = epoll_event()
            event.events =
                (interest.contains(.read) ? EPOLLIN.rawValue : 0) | (interest.contains(.write) ? EPOLLOUT.rawValue : 0)
            event.data.u64 = token
            if epoll_ctl(fileDescriptor, EPOLL_CTL_MOD, descriptor, &event) != 0 {
                _ = epoll_ctl(fileDescriptor, EPOLL_CTL_ADD, descriptor, &event)
            }
        #else
            for (part, filter) in [(Interest.read, EVFILT_READ), (.write, EVFILT_WRITE)] {
                var change = kevent()
                (change.ident, change.filter) = (UInt(descriptor), Int16(filter))
                change.flags = UInt16(interest.contains(part) ? EV_ADD : EV_DELETE)
                change.udata = UnsafeMutableRawPointer(bitPattern: UInt(token))
                _ = kevent(fileDescriptor, &change, 1, nil, 0, nil)
            }
        #endif
    }

    /// Watches an open file no longer.
    package func ignore(_ descriptor: Int32) {
        #if os(Linux)
            _ = epoll_ctl(fileDescriptor, EPOLL_CTL_DEL, descriptor, nil)
        #else
            watch(descriptor, for: [], as: 0)
        #endif
    }

    /// The tokens of files that are ready now, and for what; at most 256. An error counts as ready for both, since reading and writing
    /// report it.
    package func ready() -> [(token: UInt64, interest: Interest)] {
        #if os(Linux)
            var events = [epoll_event](repeating: epoll_event(), count: 256)
            let count = epoll_wait(fileDescriptor, &events, Int32(events.count), 0)
            let failed = EPOLLERR.rawValue | EPOLLHUP.rawValue
            return events.prefix(Int(max(0, count))).map { event in
                var interest: Interest = []
                if event.events & (EPOLLIN.rawValue | failed) != 0 { interest.insert(.read) }
                if event.events & (EPOLLOUT.rawValue | failed) != 0 { interest.insert(.write) }
                return (event.data.u64, interest)
            }
        #else
            var events = [kevent](repeating: kevent(), count: 256)
            var none = timespec()
            let count = kevent(fileDescriptor, nil, 0, &events, Int32(events.count), &none)
            return events.prefix(Int(max(0, count))).map { event in
                (UInt64(UInt(bitPattern: event.udata)), event.filter == Int16(EVFILT_READ) ? .read : .write)
            }
        #endif
    }
}
