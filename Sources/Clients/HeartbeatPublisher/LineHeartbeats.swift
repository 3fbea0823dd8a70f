import PhiBasics
import PhiEventLoop
import PhiHeartbeatFormat
import PhiPlainText
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// Turns lines of text into heartbeats of the nodes that they name: any program that prints can report that nodes are up.
package final class LineHeartbeats: Sendable {
    package struct Configuration: Sendable {
        package var group: String
        /// Labels of all nodes.
        package var labels: [String: String] = [:]
        /// A regular expression. A node's name is its first capture, or the whole match if it has none. Nil: the whole line,
        /// without the white space around it.
        package var pattern: String?
        /// Announced interval; nil if it is unknown, so that detectors learn it.
        package var interval: Duration?
        package var connect: [Endpoint] = []
        package var bind: [Endpoint] = []
        package init(group: String) { self.group = group }
    }
    /// Why a line is no heartbeat.
    package enum Problem: Hashable, Sendable, CaseIterable {
        case empty, noMatch, tooLong, badName, tooManyNodes
    }
    package struct Counts: Hashable, Sendable {
        package var heartbeats = 0
        package var nodes = 0
        package var problems: [Problem: Int] = [:]
    }
    /// Beyond it, new names are refused: a pattern that matches a time or a number makes a new node of each line.
    package static let maxNodes = 100_000

    package let boundEndpoints: [Endpoint]
    private let end: WakeUp
    private let ending = LineEnding()
    private let thread: SocketThread

    /// Starts reading.
    ///
    /// - Parameters:
    ///   - input: An open file descriptor.
    ///   - onProblem: Called on the reader's thread for the first line with each problem, with a sentence about it.
    ///   - onEnd: Called on the reader's thread after the last line, or after `leave()`.
    /// - Throws: `InvalidPattern`, `InvalidName`, `LabelsTooLong`, `NoEndpoint`, or `ZeroMQError` if an endpoint cannot be used.
    package init(
        _ configuration: Configuration, input: Int32, onProblem: @escaping @Sendable (Problem, String) -> Void,
        onEnd: @escaping @Sendable (Counts) -> Void
    ) throws {
        guard !configuration.connect.isEmpty || !configuration.bind.isEmpty else { throw NoEndpoint() }
        _ = try LinePattern(configuration.pattern)
        _ = try NodeAnnouncement(
            identity: NodeIdentity(group: configuration.group, name: "n"), labels: configuration.labels)
        // Room for a burst: many sources report all their nodes at once.
        let sender = try HeartbeatSender(connect: configuration.connect, bind: configuration.bind, queue: 20_000)
        boundEndpoints = sender.boundEndpoints
        let end = try WakeUp()
        self.end = end
        let run = LineRun(
            configuration, ending: ending, nodes: NodeHeartbeats(sender),
            loop: EventLoop(until: end, timer: try DeadlineTimer()))
        thread = try SocketThread(name: "phi-lines", owning: run) { run in
            var run = run
            // An error here means that the context was shut down, so no peer is left to send to.
            try? run.run(reading: input, onProblem: onProblem)
            onEnd(run.counts)
        }
    }

    deinit { end.signal() }

    /// Says goodbye for all nodes, and returns when that is sent.
    /// - Parameter stopped: Whether the goodbyes are stops.
    package func leave(stopped: Bool = false) {
        ending.isStop.store(stopped, ordering: .relaxed)
        end.signal()
        thread.join()
    }
}

/// What the owner of the reader tells its thread before the end.
private final class LineEnding: Sendable { let isStop = Atomic<Bool>(false) }

private struct LineRun: ~Copyable {
    private let ending: LineEnding
    private let configuration: LineHeartbeats.Configuration
    private var nodes: NodeHeartbeats
    private var loop: EventLoop
    private var numbers: [String: Int] = [:]
    private var lines = LineSplitter()
    private let incarnation = UInt32(truncatingIfNeeded: WallClock.now / 1_000_000_000)
    private(set) var counts = LineHeartbeats.Counts()

    init(
        _ configuration: LineHeartbeats.Configuration, ending: LineEnding, nodes: consuming NodeHeartbeats,
        loop: consuming EventLoop
    ) {
        self.ending = ending
        self.configuration = configuration
        self.nodes = nodes
        self.loop = loop
    }

    mutating func run(
        reading input: Int32, onProblem: (LineHeartbeats.Problem, String) -> Void
    ) throws {
        let pattern = try LinePattern(configuration.pattern)
        nodes.add(to: &loop)
        try waitForDetectors()
        let slot = loop.add(fileDescriptor: input)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 65_536, alignment: 16)
        defer { buffer.deallocate() }
        while true {
            try loop.wait(until: nodes.wakeUp)
            if loop.isStopped {
                return try nodes.leave(
                    stopped: ending.isStop.load(ordering: .relaxed), at: MonotonicClock.now.nanoseconds)
            }
            try nodes.advance(to: MonotonicClock.now)
            guard loop.isReadable(slot) else { continue }
            let count = read(input, buffer.baseAddress, buffer.count)
            if count < 0, errno == EINTR || errno == EAGAIN { continue }
            var read = lines.split(UnsafeRawBufferPointer(rebasing: buffer.prefix(max(0, count))))
            if count <= 0 { read += lines.finish() }
            for line in read { try beat(line, pattern, onProblem) }
            // The nodes are not heard any more, but they may run: no goodbye.
            if count <= 0 { return try nodes.lingerOnClose() }
        }
    }

    /// A short input would be over before the connections are there. One that is slow does not keep the others waiting for long.
    private mutating func waitForDetectors() throws {
        let start = MonotonicClock.now
        while !loop.isStopped {
            try nodes.advance(to: MonotonicClock.now)
            if nodes.hasSubscribers, !nodes.awaitsSubscribers { return }
            let end = start + (nodes.hasSubscribers ? .milliseconds(400) : .seconds(2))
            guard MonotonicClock.now < end else { return }
            try loop.wait(until: end)
        }
    }

    private mutating func beat(
        _ line: LineSplitter.Line, _ pattern: LinePattern, _ onProblem: (LineHeartbeats.Problem, String) -> Void
    ) throws {
        do {
            let number = try number(of: line, pattern)
            counts.heartbeats += 1
            try nodes.send(number, at: MonotonicClock.now.nanoseconds)
        } catch let error as LineProblem {
            counts.problems[error.problem, default: 0] += 1
            if counts.problems[error.problem] == 1 { onProblem(error.problem, error.sentence) }
        }
    }

    private mutating func number(of line: LineSplitter.Line, _ pattern: LinePattern) throws(LineProblem) -> Int {
        guard !line.isTooLong else {
            throw LineProblem(.tooLong, "a line has more than \(LineSplitter.maxLength) bytes")
        }
        let text = String(decoding: line.bytes, as: UTF8.self)
        guard !text.allSatisfy(\.isWhitespace) else { throw LineProblem(.empty, "a line is empty") }
        let searchable = SearchableLine(line.bytes)
        guard let found = pattern.name(in: searchable.text) else {
            let start = text.prefix(80)
            throw LineProblem(.noMatch, "the pattern does not match a line: \"\(String(start).escapingControls)\"")
        }
        guard let name = String(validating: searchable.bytes(of: found), as: UTF8.self), !name.utf8.contains(0) else {
            let start = String(text.prefix(80)).escapingControls
            throw LineProblem(.badName, "the name in the line \"\(start)\" is not UTF-8: convert the input to UTF-8")
        }
        if let number = numbers[name] { return number }
        let announcement: NodeAnnouncement
        do {
            announcement = try NodeAnnouncement(
                identity: NodeIdentity(group: configuration.group, name: name), labels: configuration.labels)
        } catch { throw LineProblem(.badName, "\(error)") }
        guard numbers.count < LineHeartbeats.maxNodes else {
            throw LineProblem(
                .tooManyNodes,
                "there are \(numbers.count) nodes already, which is the maximum: check that the lines name nodes")
        }
        let number = nodes.add(
            announcement, interval: configuration.interval?.nanoseconds ?? 0, incarnation: incarnation)
        numbers[name] = number
        counts.nodes = numbers.count
        return number
    }
}

private struct LineProblem: Error {
    let problem: LineHeartbeats.Problem
    let sentence: String
    init(_ problem: LineHeartbeats.Problem, _ sentence: String) { (self.problem, self.sentence) = (problem, sentence) }
}

/// Finds a node's name in a line.
package struct LinePattern {
    private let expression: Regex<AnyRegexOutput>?

    /// - Throws: `InvalidPattern` if the text is no regular expression.
    package init(_ text: String?) throws(InvalidPattern) {
        do { expression = try text.map { try Regex($0) } } catch {
            throw InvalidPattern(text: text ?? "", reason: "\(error)")
        }
    }

    func name(in line: String) -> String? {
        guard let expression else {
            let name = line.trimmedSetting
            return name.isEmpty ? nil : name
        }
        guard let match = try? expression.firstMatch(in: line) else { return nil }
        let part = match.output.count > 1 ? match.output[1].substring : match.output[0].substring
        return part.map(String.init)
    }
}

/// A text is not a regular expression.
package struct InvalidPattern: Error, Hashable, Sendable, CustomStringConvertible {
    package let text: String
    package let reason: String
    package var description: String {
        "invalid pattern \"\(text.escapingControls)\": \(reason); give a regular expression such as 'node/(\\S+)'"
    }
}
