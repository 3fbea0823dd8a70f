import PhiAccrual
import PhiArrivalReport
import PhiDetectorService
import PhiEvaluation
import PhiEvents
import PhiRequests
import PhiRoles

/// The operations below `/api/v1/` that have one answer. Most are requests of the control socket. `Page/openapi.yaml` describes them.
struct API: Sendable {
    enum Operation: String, CaseIterable {
        case status, overview, incidents, nodes, node, groups, log, history, availability, policies, configuration
        case suggest, tune, pause, resume, forget
        case whatIf = "what-if"
        case pauseAlerts = "pause-alerts"

        var isChange: Bool { [.tune, .pause, .pauseAlerts, .resume, .forget].contains(self) }
        var hasBody: Bool { isChange || self == .whatIf }
        var need: Admission.Need { isChange ? .token : self == .log ? .someTopics : .read }
    }
    let detector: ServedDetector
    // Apart, so that readers cannot keep an operator waiting.
    private let reads = RequestLane(capacity: 128, timeLimit: timeToRead)
    private let changes = RequestLane(capacity: 128, timeLimit: timeToChange)
    private let arrivals = RequestLane(capacity: 32, timeLimit: timeToRead)
    private let whatIfs = RequestLane(capacity: 1, timeLimit: timeToChange)
    /// After a start, these wait until the history is read.
    private let past = RequestLane(capacity: 128, timeLimit: timeToRead)

    /// `ConnectionLimits` closes a connection three seconds later, so the client still learns why it gets no answer.
    static let timeToRead = Duration.seconds(12)
    private static let timeToChange = Duration.seconds(72)

    /// - Returns: JSON.
    func answer(
        _ operation: Operation, _ parameters: Parameters, body: [UInt8], of sender: AccessRules.Holder?,
        at address: String?
    ) async throws -> [UInt8] {
        let frame = try Self.frame(of: operation, parameters, body)
        if operation == .configuration { return try WireJSON.encode(detector.configuration.withLock { $0 }) }
        let request = try frame.request()
        if case .detector(.explain(let node)) = request {
            return try WireJSON.encode(NodeDocument(of: try await arrivals(of: node)))
        }
        let lane =
            switch request {
            case .availability, .pastIncidents, .detector(.suggest): past
            default: operation.isChange ? changes : operation == .whatIf ? whatIfs : reads
            }
        return try await lane.run {
            try await detector.monitor.answered().answer(request, of: sender, at: address).answered().get()
        }
    }

    /// - Parameter time: Shorter for a single request than for a page, so that it does not displace the node of one.
    func arrivals(of node: NodeIdentity, followingFor time: Duration = .seconds(20)) async throws -> NodeArrivals {
        try await arrivals.run {
            try await detector.monitor.answered().arrivals(of: node, followingFor: time).answered().get()
        }
    }

    static func frame(of operation: Operation, _ parameters: Parameters, _ body: [UInt8]) throws -> ControlFrame {
        var (frame, query) = (ControlFrame(id: 0, action: operation.rawValue), parameters)
        if [.overview, .nodes, .history, .availability, .suggest].contains(operation) {
            (frame.group, frame.nodes) = (try query.text("group"), try query.text("node"))
        }
        if [.overview, .nodes, .availability, .suggest].contains(operation) { frame.labels = query.all("label") }
        if [.nodes, .groups, .history, .incidents].contains(operation) { frame.cursor = try query.number("cursor") }
        if [.overview, .nodes, .groups, .log, .incidents, .availability].contains(operation) {
            frame.limit = try query.number("limit")
        }
        if [.history, .availability].contains(operation) {
            (frame.from, frame.to, frame.level) = (
                try query.time("from"), try query.time("to"), try query.text("level")
            )
        }
        switch operation {
        case .status, .incidents, .groups, .history, .configuration, .suggest: break
        case .overview: frame.listing.order = try query.text("order")
        case .nodes:
            (frame.state, frame.listing.fields) = (
                try query.text("state"), try query.text("fields")?.split(separator: ",").map(String.init)
            )
        case .node: (frame.action, frame.node) = ("explain", try query.text("node"))
        case .policies: (frame.action, frame.node) = ("tune", try query.text("node"))
        case .log:
            (frame.action, frame.since, frame.epoch, frame.prefix) = (
                "events", try query.number("since"), try query.number("epoch"), try query.text("prefix")
            )
        case .availability:
            frame.seconds = (try query.number("seconds") as Int?).map(Double.init)
            (frame.buckets, frame.outages) = (try query.number("buckets"), try query.number("outages"))
        case .whatIf: frame = try ControlFrame(.whatIf, reading: body)
        case .tune:
            frame = try ControlFrame(.tune, reading: body)
            frame.level = frame.level ?? ""  // without one, the request would list the policies
        case .pause: frame = try ControlFrame(.pause, reading: body)
        case .pauseAlerts: frame = try ControlFrame(.pauseAlerts, reading: body)
        case .resume: frame = try ControlFrame(.resume, reading: body)
        case .forget: frame = try ControlFrame(.forget, reading: body)
        }
        try query.finish()
        return frame
    }
}

/// Answer to `/api/v1/configuration`.
struct ConfigurationDocument: Encodable {
    var yaml = ""
    /// Settings in it that a reload could not apply.
    var pending: [String] = []
}

/// Answer to `/api/v1/node`: that of `explain`, and more.
struct NodeDocument: Encodable {
    let node: NodeArrivals
    let hasCharts: Bool

    init(of node: NodeArrivals, hasCharts: Bool = false) { (self.node, self.hasCharts) = (node, hasCharts) }

    private enum Key: String, CodingKey {
        case model, sentences, arrivals, histogram, calibration, charts, at, phi, lost, mistake, outage, down
        case hasEarlier = "has_earlier_arrivals"
        case gap = "gap_seconds"
        case timeout = "threshold_seconds"
    }

    func encode(to encoder: any Encoder) throws {
        try node.explanation.encode(to: encoder)
        var object = encoder.container(keyedBy: Key.self)
        try object.encode(node.model, forKey: .model)
        try object.encode(node.explanation.sentences, forKey: .sentences)
        try object.encode(node.hasEarlierGaps, forKey: .hasEarlier)
        try object.encode(node.isDown, forKey: .down)
        var arrivals = object.nestedUnkeyedContainer(forKey: .arrivals)
        for gap in node.gaps.suffix(NodeCharts.lastCount) {
            var arrival = arrivals.nestedContainer(keyedBy: Key.self)
            try arrival.encode(Timestamp(unixNanoseconds: gap.end), forKey: .at)
            try arrival.encode(gap.seconds, forKey: .gap)
            try arrival.encode(gap.lost, forKey: .lost)
            try arrival.encode(gap.ending == .mistake || gap.ending == .closingMistake, forKey: .mistake)
            try arrival.encode(gap.ending == .outage, forKey: .outage)
            try arrival.encodeIfPresent(gap.phi, forKey: .phi)
            try arrival.encodeIfPresent(gap.timeout, forKey: .timeout)
        }
        let bins: [[String: Double?]] = node.histogram.bins.map {
            [
                "from_seconds": $0.range.lowerBound, "to_seconds": $0.range.upperBound, "observed": Double($0.observed),
                "expected": $0.expected,
            ]
        }
        try object.encode(bins, forKey: .histogram)
        let calibration = Calibration.curve(node.gaps.compactMap(\.phi))
        try object.encode(
            calibration.map { ["phi": $0.phi, "expected": $0.expected, "observed": $0.observed] }, forKey: .calibration)
        guard hasCharts else { return }
        try object.encode(
            NodeCharts(of: node.explanation, gaps: node.gaps, histogram: node.histogram).figures.text, forKey: .charts)
    }
}
