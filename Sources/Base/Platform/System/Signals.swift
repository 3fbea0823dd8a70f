/// Whether this process ignores a signal, as it does with SIGHUP under nohup.
package func isIgnored(signal number: Int32) -> Bool {
    let handler = signal(number, SIG_IGN)
    signal(number, handler)
    return unsafeBitCast(handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
}

/// Lets signal handlers run on the calling thread. The threads of Swift tasks block nearly all signals, and new threads inherit that.
package func unblockSignalsOfCurrentThread() {
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
}
