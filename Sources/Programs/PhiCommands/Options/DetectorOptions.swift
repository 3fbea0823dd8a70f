import ArgumentParser
import CommandSupport
import PhiClient

/// Options of the commands that read from one detector, or from several that watch the same nodes.
struct DetectorOptions: ParsableArguments {
    @Option(
        name: .customLong("from"),
        help: ArgumentHelp(
            "Endpoint at which a detector publishes events (repeatable; default tcp://127.0.0.1:7711).",
            valueName: "endpoint"))
    var fromLists: [EndpointList] = []
    var from: [Endpoint] { fromLists.flatMap(\.endpoints) }
    @Option(
        name: .customLong("control"),
        help: ArgumentHelp(
            "Endpoint at which the detector accepts requests (one for each --from; default tcp://127.0.0.1:7712, or with a quorum the port after that of --from).",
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
        if isVoting { _ = try detectors { $0 } }
    }

    /// - Parameter secured: Adds the keys to one endpoint of each detector.
    func detectors(_ secured: ([Endpoint]) throws -> [Endpoint]) throws -> Quorum {
        let events = try secured(from.isEmpty ? ["tcp://127.0.0.1:7711"] : from)
        let control = control.isEmpty && !isVoting ? ["tcp://127.0.0.1:7712"] : control
        let controls = control.isEmpty ? [] : try secured(control)
        return try Parsing.explained {
            try Quorum(
                quorum,
                of: events.enumerated().map { try VantagePoint(events: $1, control: controls.dropFirst($0).first) })
        }
    }
}
