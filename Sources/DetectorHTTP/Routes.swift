import DetectorService
import EventLoop
import HTTPTypes
import HeartbeatProtocol
import HummingbirdCore
import NIOCore
import PhiAccrual
import Synchronization

/// The service of this process, which starts after its HTTP server and ends before it.
final class ServedDetector: Sendable {
    let state = Mutex<(phase: Health.Phase, monitor: ServiceMonitor?)>((.starting, nil))
    private let start = MonotonicClock.now

    var monitor: ServiceMonitor? { state.withLock { $0.monitor } }
    var health: Health {
        let (phase, monitor) = state.withLock { $0 }
        return Health(phase: phase, sinceLastTurn: MonotonicClock.now - (monitor?.lastTurn ?? start))
    }
}

/// What each path answers. `docs/reference/http.md` describes them.
struct Routes: Sendable {
    private let detector: ServedDetector
    private let connections: ConnectionTable
    private let scrapes: Scrapes
    private let tokens: TokenCheck

    init(of detector: ServedDetector, _ connections: ConnectionTable, _ tokens: TokenCheck) {
        (self.detector, self.connections, self.tokens) = (detector, connections, tokens)
        scrapes = Scrapes { [start = WallClock.now] in
            Metrics(
                process: ProcessUsage(start: start), http: connections.statistics,
                service: await detector.monitor?.measure())
        }
    }

    func response(to request: HTTPRequest, from address: String?) async -> Response {
        if let (status, reason) = tokens.refusal(of: request, from: address) {
            var response = Response(status, line: reason)
            if status == .unauthorized { response.headers[.wwwAuthenticate] = "Bearer" }
            return response
        }
        guard request.method == .get || request.method == .head else {
            connections.count(.unknownMethod)
            var response = Response(.methodNotAllowed, line: "this method is not allowed: use GET or HEAD")
            response.headers[.allow] = "GET, HEAD"
            return response
        }
        switch request.path?.prefix(while: { $0 != "?" }) {
        case "/livez": return Response(failure: detector.health.livenessFailure)
        case "/readyz": return Response(failure: detector.health.readinessFailure)
        case "/metrics":
            let format = ExpositionFormat(accepting: request.headerFields[.accept])
            return Response(.ok, format.contentType, await scrapes.body(in: format))
        case "/api/v1/status": return await answer(.status)
        default:
            connections.count(.unknownPath)
            return Response(.notFound, line: "unknown path: use /metrics, /livez, /readyz, or /api/v1/status")
        }
    }

    private func answer(_ request: DetectorRequest) async -> Response {
        switch await detector.monitor?.answer(request) {
        case .success(let json): Response(.ok, "application/json", ByteBuffer(bytes: json))
        case .failure(let error): Response(failure: "\(error)")
        case nil: Response(failure: "the detector does not answer: it is starting or stalled")
        }
    }
}

extension Response {
    fileprivate init(_ status: HTTPResponse.Status, _ type: String, _ body: ByteBuffer) {
        self.init(
            status: status, headers: [.contentType: type, .cacheControl: "no-store", .connection: "close"],
            body: .init(byteBuffer: body))
    }
    fileprivate init(_ status: HTTPResponse.Status, line: String) {
        self.init(status, "text/plain; charset=utf-8", ByteBuffer(string: line + "\n"))
    }
    fileprivate init(failure: String?) { self.init(failure == nil ? .ok : .serviceUnavailable, line: failure ?? "ok") }
}
