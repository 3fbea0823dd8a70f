import PhiCLinux

/// A thread that was started.
package struct SystemThread: Sendable {
    private let identifier: pthread_t

    /// Starts a thread. It inherits which signals are blocked.
    ///
    /// - Parameters:
    ///   - name: As `top -H` shows it; Linux keeps 15 bytes. Without /proc the thread runs without a name.
    ///   - body: Runs once.
    /// - Returns: The thread, or the `errno`: `EAGAIN` at the system's limit on threads.
    package static func start(
        name: String, _ body: @escaping @Sendable () -> Void
    ) -> (thread: SystemThread?, code: Int32) {
        let start = Unmanaged.passRetained(Start(name: name, body: body))
        var identifier: pthread_t = 0
        let code = pthread_create(&identifier, nil, { runStart($0) }, start.toOpaque())
        guard code == 0 else {
            start.release()
            return (nil, code)
        }
        return (SystemThread(identifier: identifier), 0)
    }

    private init(identifier: pthread_t) { self.identifier = identifier }

    /// Whether this is the calling thread.
    package var isCurrent: Bool { pthread_equal(identifier, pthread_self()) != 0 }

    /// Waits until the thread has ended. Join or detach each thread once.
    package func join() { pthread_join(identifier, nil) }

    /// Lets the thread free its resources when it ends.
    package func detach() { pthread_detach(identifier) }
}

/// Lets the other threads go first when the processors are busy. The calling thread still gets a tenth of their share.
///
/// No thread asks for real-time priority instead: with it, the detector decides sooner, but subscribers receive events no sooner.
package func lowerPriorityOfCurrentThread() {
    // Each thread has its own niceness. Since Linux 6.12, a thread with a long slice is interrupted by one with the usual slice.
    phi_set_time_slice(nice(10), 20_000_000)
}

/// The arguments of a new thread.
private final class Start: Sendable {
    let name: String
    let body: @Sendable () -> Void

    init(name: String, body: @escaping @Sendable () -> Void) { (self.name, self.body) = (name, body) }

    func run() {
        nameCurrentThread(name)
        body()
    }
}

private func nameCurrentThread(_ name: String) {
    // Swift does not see glibc's pthread_setname_np.
    let file = open("/proc/thread-self/comm", O_WRONLY | O_CLOEXEC)
    _ = write(file, name, name.utf8.count)  // the kernel truncates it
    close(file)
}

private func runStart(_ start: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    if let start { Unmanaged<Start>.fromOpaque(start).takeRetainedValue().run() }
    return nil
}
