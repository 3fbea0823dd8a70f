import ArgumentParser
import PhiClient
import PhiCommandSupport
import PhiRequests

/// Options of the commands that read from one detector, or from several that watch the same nodes.
struct DetectorOptions: ParsableArguments {
    @Option(
        name: .customLong("from"),
        help: ArgumentHelp(
            "Endpoint at which a detector publishes events (repeatable; default: PHI_EVENTS, the invitation's, or tcp://127.0.0.1:7711).",
            valueName: "endpoint"))
    var fromLists: [EndpointList] = []
    var from: [Endpoint] { fromLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("control"),
        help: ArgumentHelp(
            "Endpoint at which the detector accepts requests (one for each --from; default: the port after that of --from; for one detector at tcp://127.0.0.1, PHI_CONTROL or port 7712).",
            valueName: "endpoint"))
    var controlLists: [EndpointList] = []
    var control: [Endpoint] { controlLists.flatMap(\.endpoints) }
    @Option(
        help: ArgumentHelp("How many detectors must agree on a verdict (default: a majority).", valueName: "number"))
    var quorum: Int?

    var isVoting: Bool { from.count > 1 || quorum != nil }

    func validate() throws {
        if !from.isEmpty { try requireControlForEach() }
        if isVoting { _ = try detectors(with: nil) }
    }

    private func requireControlForEach() throws {
        guard control.isEmpty || control.count == max(1, from.count) else {
            throw ValidationError(
                "found \(control.count) --control for \(from.count) --from: give one for each detector, in the same order"
            )
        }
    }

    /// The endpoints for requests of all detectors that are named, or that the invitation has.
    func controls(with keys: KeyOptions) throws -> [Endpoint] {
        if from.count > 1 { return try detectors(with: keys).detectors.map(\.control) }
        return try keys.endpoints(of: .control, given: control, beside: from.first)
    }

    /// The detectors of the invitation or the variables, if there are several. Empty if an option names a detector.
    func alternatives(with keys: KeyOptions) throws -> [FeedEndpoints] {
        guard from.isEmpty, control.isEmpty, !isVoting else { return [] }
        // An endpoint of another transport leads to the same detector.
        let events = try keys.endpoints(of: .events, given: []).filter { $0.port != nil }
        let controls = try keys.endpoints(of: .control, given: []).filter { $0.port != nil }
        return events.count > 1 && events.count == controls.count ? zip(events, controls).map { ($0, $1) } : []
    }

    /// - Parameter keys: Nil if the endpoints will not be used.
    func detectors(with keys: KeyOptions?) throws -> Quorum {
        func find(_ socket: DetectorSocket, _ given: [Endpoint], beside other: [Endpoint]) throws -> [Endpoint] {
            let found =
                try keys?.endpoints(of: socket, given: given, beside: other.first)
                ?? DetectorSearch(for: socket).endpoints(given: given)
            // A variable lists several endpoints of one detector.
            return given.isEmpty ? [found[0]] : found
        }
        try requireControlForEach()
        let events = try find(.events, from, beside: control)
        let controls = control.isEmpty && isVoting ? [] : try find(.control, control, beside: from)
        return try Parsing.explained {
            try Quorum(
                quorum,
                of: events.enumerated().map { try VantagePoint(events: $1, control: controls.dropFirst($0).first) })
        }
    }
}

extension Array {
    /// Puts the detector first that has the log of a cursor, because no other one can continue exactly there.
    ///
    /// - Parameter prefix: Selects the log, as in `EventQuery`.
    func preferringLog(of cursor: EventCursor?, prefix: String = "", control: (Element) -> Endpoint) -> [Element] {
        guard let cursor, count > 1 else { return self }
        let query = EventQuery(.snapshot, since: UInt64(Int64.max), epoch: cursor.epoch, prefix: prefix)
        func ask(_ detector: Element) throws -> EventsAnswer<Int> {
            var client = try ControlClient(endpoint: control(detector))
            return try client.request(ControlFrame(.events(query)), within: .seconds(2))
        }
        let first = firstIndex { (try? ask($0)) != nil } ?? 0
        return Array(self[first...] + self[..<first])
    }
}
