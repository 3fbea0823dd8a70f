import ArgumentParser
import CommandSupport
import PhiClient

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
        guard control.isEmpty || control.count == max(1, from.count) else {
            throw ValidationError(
                "found \(control.count) --control for \(from.count) --from: give one for each detector, in the same order"
            )
        }
        if isVoting { _ = try detectors(with: nil) }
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
        let events = try find(.events, from, beside: control)
        let controls = control.isEmpty && isVoting ? [] : try find(.control, control, beside: from)
        return try Parsing.explained {
            try Quorum(
                quorum,
                of: events.enumerated().map { try VantagePoint(events: $1, control: controls.dropFirst($0).first) })
        }
    }
}
