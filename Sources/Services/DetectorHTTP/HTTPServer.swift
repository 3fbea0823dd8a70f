import HTTPTypes
import HummingbirdCore
import Logging
import NIOCore
import NIOPosix
import PhiConfiguration
import PhiDetectorService
import PhiPlatform
import PhiReceivingService

/// Serves the page, the API, the metrics, and the health checks of a detector service. It shares no thread with the
/// service, so no client delays a heartbeat that comes by ZeroMQ.
package final class HTTPServer: Sendable {
    /// With the port resolved.
    package let address: HTTPAddress
    private let detector = ServedDetector()
    private let task: Task<Void, Never>

    /// Binds, and answers that the service is starting.
    package init(at address: HTTPAddress, access: AccessControl) async throws(CannotServeHTTP) {
        // Half of the descriptors that `limits.connections` leaves free are reserved for HTTP.
        let connections = ConnectionTable(reserved: min(128, openFileLimit / 8)) { [detector] in
            detector.monitor?.spareDescriptors ?? 0
        }
        let (ports, continuation) = AsyncThrowingStream<Int?, any Error>.makeStream()
        let admission = Admission(access, at: address)
        let turns = HTTPThread.shared.turns
        let progress = CallProgress(of: detector, turns: turns)
        let batches = CallBatches(of: detector, progress, turns: turns)
        let heartbeats = HeartbeatRoute(of: detector, admission, access)
        let server = Server(
            childChannelSetup: Self.channel(
                Routes(of: detector, connections, admission), PingRoutes(of: detector, admission, access), connections
            ) {
                let limits = ConnectionLimits(in: connections, turns: turns)
                return [limits, HeartbeatHandler(heartbeats, limits, batches)]
            },
            configuration: ServerConfiguration(
                address: .hostname(address.host, port: Int(address.port)), backlog: 4096),
            onServerRunning: { channel in
                // Without it, the server ends when the process has no file descriptor left for a moment.
                try? await channel.eventLoop.submit {
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptBackoffHandler(shouldForwardIOErrorCaught: false), position: .first)
                    try channel.pipeline.syncOperations.addHandler(progress, position: .first)
                    try channel.pipeline.syncOperations.addHandler(AcceptGate(of: connections))
                }.get()
                continuation.yield(channel.localAddress?.port)
            }, eventLoopGroup: HTTPThread.shared.group,
            logger: Logger(label: "phi.http") { _ in SwiftLogNoOpLogHandler() })
        // The detector starts without the address, and lists that as a problem.
        let isLate = InternetAddress(address.host)?.isMissing == true
        if isLate { continuation.yield(nil) }
        task = Task(executorPreference: HTTPThread.shared) {
            do {
                while isLate, InternetAddress(address.host)?.isMissing == true {
                    try await Task.sleep(for: .seconds(1))
                }
                try await server.run()
            } catch {
                if isLate, !Task.isCancelled {
                    access.problems.set(.address, to: "\(CannotServeHTTP(address: address, error: error))")
                }
                continuation.finish(throwing: error)
            }
        }
        var bound = address
        do {
            if case let port?? = try await ports.first(where: { _ in true }) { bound.port = UInt16(clamping: port) }
        } catch {
            throw CannotServeHTTP(address: address, error: error)
        }
        self.address = bound
    }

    /// - Parameter handlers: Makes the handlers of a new connection, which see each request before the routes do.
    private static func channel(
        _ routes: Routes, _ pings: PingRoutes, _ connections: ConnectionTable,
        handlers: @escaping @Sendable () -> [any RemovableChannelHandler]
    ) -> HTTP1Channel {
        let size = ConnectionLimits.maxSize
        return HTTP1Channel(
            responder: { (request, writer: consuming ResponseWriter, channel) in
                let url = PingURL(request.head.path)
                // No response begins before the end of a body, so one that is too large can still be refused.
                let hasBody = request.method == .post || request.head.announcesBody
                let body = hasBody ? Array(buffer: try await request.body.collect(upTo: size)) : []
                let isHealthCheck = ["/livez", "/readyz"].contains(request.head.path)
                connections.noteRequest(on: channel, isBrief: url != nil || isHealthCheck)
                let response =
                    if let url {
                        await pings.response(
                            to: request.head, at: url, body: body, age: await channel.timeSinceLastByte,
                            from: Caller(of: channel))
                    } else {
                        await routes.response(to: request.head, body: request.method == .post ? body : [], on: channel)
                    }
                try await writer.write(response: response.head, body: request.method == .head ? .init() : response.body)
            },
            configuration: .init(
                additionalChannelHandlers: handlers(),
                httpDecoderConfiguration: .init(
                    maxHeaderFieldSize: size, maxHeaderListSize: size, maxHeaderFieldCount: 100)))
    }

    /// The service has started.
    package func serve(_ monitor: ServiceMonitor) { detector.state.withLock { $0 = (.running, monitor) } }
    /// The configuration was read.
    /// - Parameter pending: What a reload could not apply.
    package func show(yaml: [String], pending: [String] = []) {
        detector.configuration.withLock {
            $0 = ConfigurationDocument(yaml: yaml.joined(separator: "\n") + "\n", pending: pending)
        }
    }
    /// The service is stopping.
    package func drain() { detector.state.withLock { $0.phase = .draining } }
    /// Closes the port, without waiting for clients.
    package func stop() { task.cancel() }
}

extension Channel {
    /// The system knows when a request has arrived, even if this process was frozen then.
    fileprivate var timeSinceLastByte: Duration {
        get async { (try? await tcpTimes.get())?.sinceLastByte ?? .zero }
    }

    var tcpTimes: EventLoopFuture<TCPTimes> {
        guard let socket = self as? any SocketOptionProvider else {
            return eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
        }
        return socket.unsafeGetSocketOption(level: SocketOptionLevel(IPPROTO_TCP), name: TCP_INFO)
    }
}

extension HTTPRequest {
    fileprivate var announcesBody: Bool {
        headerFields.contains(.contentLength) || headerFields.contains(.transferEncoding)
    }
}

/// The one thread of the sockets and tasks of HTTP. It has the usual priority, or pings and health checks would starve on a busy host.
final class HTTPThread: TaskExecutor {
    static let shared = HTTPThread()
    let turns = LoopTurns()
    let group: MultiThreadedEventLoopGroup

    private init() { group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: turns) }

    func enqueue(_ job: UnownedJob) { group.next().execute { job.runSynchronously(on: self.asUnownedTaskExecutor()) } }
}

/// The address for HTTP cannot be bound.
package struct CannotServeHTTP: Error, CustomStringConvertible {
    let address: HTTPAddress
    let error: any Error

    package var description: String {
        switch (error as? IOError)?.errnoCode {
        case EADDRINUSE:
            "cannot serve HTTP at \(address): the port is in use; choose another one with --http, or use --http off"
        case EACCES: "cannot serve HTTP at \(address): the port needs privileges; choose one above 1023 with --http"
        case EADDRNOTAVAIL:
            "cannot serve HTTP at \(address): this machine does not have this address; choose another one with --http"
        default: "cannot serve HTTP at \(address): \(error)"
        }
    }
}
