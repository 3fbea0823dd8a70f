import HTTPTypes
import HummingbirdCore
import NIOCore
import PhiAccrual
import PhiDetectorService
import PhiEventLoop
import PhiEvents
import Synchronization

/// The service of this process, which starts after its HTTP server and ends before it.
final class ServedDetector: Sendable {
    let state = Mutex<(phase: Health.Phase, monitor: ServiceMonitor?)>((.starting, nil))
    let configuration = Mutex(ConfigurationDocument())
    private let start = MonotonicClock.now

    var monitor: ServiceMonitor? { state.withLock { $0.monitor } }
    var health: Health {
        let (phase, monitor) = state.withLock { $0 }
        return Health(phase: phase, sinceLastTurn: MonotonicClock.now - (monitor?.lastTurn ?? start))
    }
}

/// What each path answers. `docs/reference/http.md` describes them.
struct Routes: Sendable {
    private enum Route {
        case live, ready, metrics, events, unknown
        case page(PageFile), file(PageFile), api(API.Operation)

        init(_ path: Substring) {
            let (file, operation) = (
                PageFile.all[String(path)], API.Operation(rawValue: String(path.trimmingPrefix("/api/v1/")))
            )
            switch path {
            case "/livez": self = .live
            case "/readyz": self = .ready
            case "/metrics": self = .metrics
            case "/api/v1/events": self = .events
            default: self = file.map(path == "/" ? Route.page : Route.file) ?? operation.map(Route.api) ?? .unknown
            }
        }

        var need: Admission.Need {
            switch self {
            case .live, .ready: .nothing
            case .metrics: .allTopics  // they say no more than all events do
            case .events: .someTopics
            case .page: .page
            case .file: .file
            case .api(let operation): operation.need
            case .unknown: .read
            }
        }
        var methods: [HTTPRequest.Method] {
            if case .api(let operation) = self, operation.hasBody { [.post] } else { [.get, .head] }
        }
    }
    private let detector: ServedDetector
    private let connections: ConnectionTable
    private let scrapes: Scrapes
    private let admission: Admission
    private let api: API
    private let ownBroadcasts: Broadcasts
    private let clusterBroadcasts: Broadcasts
    private let memberBroadcasts: MemberBroadcasts

    init(of detector: ServedDetector, _ connections: ConnectionTable, _ admission: Admission) {
        (self.detector, self.connections, self.admission, api) = (
            detector, connections, admission, API(detector: detector)
        )
        ownBroadcasts = Broadcasts(of: api, connections, scope: .local)
        clusterBroadcasts = Broadcasts(of: api, connections, scope: .cluster)
        memberBroadcasts = MemberBroadcasts(of: detector)
        scrapes = Scrapes { [start = WallClock.now] in
            Metrics(
                process: ProcessUsage(start: start), http: connections.statistics,
                service: await detector.monitor?.measure())
        }
    }

    func response(to request: HTTPRequest, body: [UInt8], on channel: any Channel) async -> Response {
        let route = Route((request.path ?? "").prefix { $0 != "?" })
        do { return try await answer(route, request, body, channel) } catch {
            let failure = Failure(error)
            guard failure.status == .unauthorized, case .page(let page) = route else { return failure.response }
            // A browser sends no token by itself. The page contains no data, and asks for one.
            var response = page.response(.unauthorized)
            response.headers[.wwwAuthenticate] = "Bearer"
            return response
        }
    }

    private func answer(_ route: Route, _ request: HTTPRequest, _ body: [UInt8], _ channel: any Channel) async throws
        -> Response
    {
        let caller = Caller(of: channel)
        let address = caller.address
        let sender = try admission.admit(request, needing: route.need, from: caller) {
            if case .metrics = route { admission.scrape(by: caller) } else { nil }
        }
        guard route.methods.contains(request.method) else {
            connections.count(.unknownMethod)
            let methods = route.methods.map(\.rawValue)
            var response = Failure(
                .methodNotAllowed, .unknownRequest,
                "this method is not allowed: use \(methods.joined(separator: " or "))"
            ).response
            response.headers[.allow] = methods.joined(separator: ", ")
            return response
        }
        switch route {
        case .live: return Response(failure: detector.health.livenessFailure)
        case .ready: return Response(failure: detector.health.readinessFailure)
        case .metrics:
            admission.noteScrape(by: caller)
            let format = ExpositionFormat(accepting: request.headerFields[.accept])
            return Response(.ok, format.contentType, await scrapes.body(in: format))
        case .page(let file), .file(let file): return file.response()
        case .api(let operation):
            return Response(
                json: try await api.answer(operation, Parameters(of: request.path), body: body, of: sender, at: address)
            )
        case .events: return try await listen(request, from: caller, channel)
        case .unknown:
            connections.count(.unknownPath)
            throw ControlError(
                .unknownRequest,
                "unknown path: use /, /heartbeat/GROUP/NODE, /metrics, /livez, /readyz, or one of /api/v1/openapi.yaml")
        }
    }

    private func listen(_ request: HTTPRequest, from caller: Caller, _ channel: any Channel) async throws -> Response {
        guard let monitor = detector.monitor else {
            // `EventSource` connects again after a stream that ends, but never after another status (WHATWG HTML, section 9.2.3).
            return Response(.ok, "text/event-stream", ByteBuffer(string: "retry: 1000\n\n"))
        }
        let options = try StreamOptions(
            Parameters(of: request.path), lastID: request[field: "Last-Event-ID"], levels: monitor.levels)
        let body = try await stream(
            options, for: request, from: caller, isInCluster: monitor.isInCluster)
        if request.method == .get {
            try await connections.addListener(channel, spareDescriptors: monitor.spareDescriptors)
        }
        var response = Response(.ok, "text/event-stream", body)
        if let buffering = HTTPField.Name("X-Accel-Buffering") { response.headers[buffering] = "no" }  // for nginx
        return response
    }

    private func stream(_ options: StreamOptions, for request: HTTPRequest, from caller: Caller, isInCluster: Bool)
        async throws -> ResponseBody
    {
        let sender = { @Sendable in
            try admission.admit(request, needing: options.views.isEmpty ? .someTopics : .read, from: caller)
        }
        if options.wantsMembers {
            let stream = try await MemberStream(options, from: memberBroadcasts, at: caller.address, sender: sender)
            return ResponseBody { writer in
                try await stream.run { try await writer.write($0) }
                try await writer.finish(nil)
            }
        }
        let broadcasts = options.wantsCluster && isInCluster ? clusterBroadcasts : ownBroadcasts
        let stream = try EventStream(options, from: broadcasts, hasTokens: admission.hasTokens) { try sender()?.rights }
        return ResponseBody { writer in
            var stream = stream
            try await stream.run { try await writer.write($0) }
            try await writer.finish(nil)
        }
    }
}

extension Response {
    fileprivate init(failure: String?) {
        self.init(
            failure == nil ? .ok : .serviceUnavailable, "text/plain; charset=utf-8",
            ByteBuffer(string: (failure ?? "ok") + "\n"))
    }
}
