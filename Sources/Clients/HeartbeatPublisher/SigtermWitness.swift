import Dispatch
import PhiPlatform
import Synchronization

private let sigterms = Atomic<Int>(0)
/// The address of the program's own handler.
private let ownHandler = Atomic<Int>(0)

/// Counts the SIGTERMs that the program handles itself, so that its goodbye can say that it was stopped.
///
/// It must not change what the signal does, so it waits until the program has set a handler. If that is the handler of Dispatch, the
/// signal may be read from a descriptor without any handler running, and the witness adds a source of its own. Any other handler is
/// wrapped. That happens only once, because a later handler may call the wrapper.
enum SigtermWitness {
    private typealias Handler =
        @convention(c) (Int32, UnsafeMutablePointer<siginfo_t>?, UnsafeMutableRawPointer?) -> Void

    private static let hasBegun = Atomic<Bool>(false)
    private static let queue = DispatchQueue(label: "phi-sigterm")
    private static let source = Mutex<(any DispatchSourceSignal)?>(nil)

    static var isWatching: Bool { hasBegun.load(ordering: .relaxed) }

    static var count: Int {
        if source.withLock({ $0 != nil }) { queue.sync {} }
        return sigterms.load(ordering: .relaxed)
    }

    /// Call it now and then.
    static func watchIfHandled() {
        var action = sigaction()
        guard !isWatching, sigaction(SIGTERM, nil, &action) == 0 else { return }
        let address = unsafeBitCast(action.__sigaction_handler.sa_sigaction, to: Int.self)
        let isHandled = address != 0 && address != unsafeBitCast(SIG_IGN, to: Int.self)
        guard isHandled, !hasBegun.exchange(true, ordering: .relaxed) else { return }
        if hasSignalDescriptor { return addSource() }
        // Both variables must exist before a handler uses them.
        sigterms.add(0, ordering: .relaxed)
        ownHandler.store(address, ordering: .sequentiallyConsistent)
        action.sa_flags |= SA_SIGINFO
        action.__sigaction_handler.sa_sigaction = { number, information, context in
            sigterms.add(1, ordering: .relaxed)
            let handler = unsafeBitCast(ownHandler.load(ordering: .sequentiallyConsistent), to: Handler.self)
            handler(number, information, context)
        }
        sigaction(SIGTERM, &action, nil)
    }

    private static func addSource() {
        source.withLock { source in
            source = DispatchSource.makeSignalSource(signal: SIGTERM, queue: queue)
            source?.setEventHandler { sigterms.add(1, ordering: .relaxed) }
            source?.activate()
        }
    }

    /// Whether the process has a `signalfd(2)` for SIGTERM alone, as Dispatch makes one.
    private static var hasSignalDescriptor: Bool {
        let line = Array("sigmask:\t0000000000004000".utf8)
        return (names(inFolder: "/proc/self/fdinfo") ?? []).contains { name in
            let file = open("/proc/self/fdinfo/\(name)", O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { return false }
            defer { close(file) }
            var text = [UInt8](repeating: 0, count: 256)
            return read(file, &text, 256) > 0 && text.split(separator: UInt8(ascii: "\n")).contains(line[...])
        }
    }
}
