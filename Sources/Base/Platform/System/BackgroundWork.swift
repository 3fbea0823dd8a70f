/// Does one piece of work at a time on a second thread. Each piece starts a thread, so it should take a millisecond or more.
package struct BackgroundWork: ~Copyable {
    private let name: String
    private var thread: SystemThread?

    /// - Parameter name: The name of the threads, as `top -H` shows it.
    package init(name: String) { self.name = name }
    deinit { thread?.join() }

    /// Waits for the piece before, and starts this one. If the system has no thread left, the caller does it at once.
    package mutating func start(_ work: @escaping @Sendable () -> Void) {
        wait()
        thread = SystemThread.start(name: name, work).thread
        if thread == nil { work() }
    }

    /// Waits until all work is done.
    package mutating func wait() { thread.take()?.join() }
}
