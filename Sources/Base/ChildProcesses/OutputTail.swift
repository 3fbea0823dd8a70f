import Dispatch
import PhiPlatform
import Synchronization

/// Passes the output of a program on to our own standard output and standard error, and keeps its end.
package struct OutputTail: Sendable {
    /// If both streams lead to one file, they share a pipe, so that their lines stay in order.
    private let streams: [ForwardedStream]
    private let running = DispatchGroup()

    /// The descriptors for the program.
    var output: Int32 { streams[0].pipe.writing }
    var errors: Int32 { streams[streams.count - 1].pipe.writing }

    package init() throws(CannotRun) {
        var streams = [try ForwardedStream(to: STDOUT_FILENO)]
        if !Self.isOneFile { streams.append(try ForwardedStream(to: STDERR_FILENO)) }
        self.streams = streams
        for stream in streams {
            running.enter()
            let (thread, code) = SystemThread.start(name: "phi-output") { [running] in
                stream.run()
                running.leave()
            }
            guard let thread else {
                running.leave()
                throw CannotRun(path: "a program", code: code)
            }
            thread.detach()
        }
    }

    private static var isOneFile: Bool {
        var output = stat()
        var errors = stat()
        guard fstat(STDOUT_FILENO, &output) == 0, fstat(STDERR_FILENO, &errors) == 0 else { return false }
        return output.st_dev == errors.st_dev && output.st_ino == errors.st_ino
    }

    /// Call it when the program has ended. It does not wait long for a reader that has stalled.
    /// - Returns: The end of the standard output, and then that of the standard error.
    package func finish() -> String {
        for stream in streams { stream.finish() }
        _ = running.wait(timeout: .now() + 2)
        return streams.map(\.tail).joined(separator: "\n")
    }

    /// Why output was lost; nil if none was. The program may have succeeded without learning of it.
    package var failure: String? {
        let code = streams.lazy.map { $0.errorCode.load(ordering: .sequentiallyConsistent) }.first {
            $0 != 0 && $0 != EPIPE
        }
        return code.map { "cannot write the program's output: \(String(cString: strerror($0)))" }
    }

    package func waitUntilPassedOn() {
        for stream in streams { stream.finish() }
        running.wait()
    }
}

private final class ForwardedStream: Sendable {
    let pipe: PipeEnds
    /// The `errno` of the write that failed; 0 if none has.
    let errorCode = Atomic<Int32>(0)
    private let destination: Int32
    private let kept = Mutex<[UInt8]>([])
    private let isFinished = Atomic(false)

    private static let keptBytes = 2048
    private static let pipeCapacity = 1 << 16  // bytes

    init(to destination: Int32) throws(CannotRun) {
        self.destination = destination
        pipe = try PipeEnds()
        _ = fcntl(pipe.reading, F_SETFL, O_NONBLOCK)
    }

    var tail: String { kept.withLock { String(decoding: $0, as: UTF8.self) } }

    func finish() { if !isFinished.exchange(true, ordering: .sequentiallyConsistent) { close(pipe.writing) } }

    /// If our own reader has gone, or the disk is full, the pipe closes. The program's next write then fails.
    func run() {
        defer { close(pipe.reading) }
        var buffer = [UInt8](repeating: 0, count: Self.pipeCapacity)
        var waiting = pollfd(fd: pipe.reading, events: Int16(POLLIN), revents: 0)
        while true {
            // A daemon of the program may keep the pipe open, so one more read must be enough after the program's end.
            let isLast = isFinished.load(ordering: .sequentiallyConsistent)
            let count = read(pipe.reading, &buffer, buffer.count)
            if count > 0 {
                let piece = Array(buffer[..<count])
                kept.withLock { $0 = Array(($0 + piece.suffix(Self.keptBytes)).suffix(Self.keptBytes)) }
                if let code = writeAll(piece, to: destination) {
                    return errorCode.store(code, ordering: .sequentiallyConsistent)
                }
            }
            if isLast || count == 0 { return }
            poll(&waiting, 1, 500)
        }
    }
}
