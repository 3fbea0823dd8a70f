import ArgumentParser
import HeartbeatPublisher
import PhiAccrual
import PhiArrivals
import PhiCommandSupport
import PhiConfiguration
import PhiEvents
import PhiHeartbeatRelay
import PhiNetworkProfiles
import PhiPlanning
import PhiRecordings
import PhiZeroMQ

struct PlanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Compare intervals, policies, and topologies before you deploy anything.",
        discussion: """
            For each interval and policy, the command prints how soon a crash is detected, how many false suspicions to expect, \
            and how much a node sends. For your number of nodes, it prints what several topologies cost. The detector \
            is the one of 'phi detect', and runs on simulated heartbeats.

            Heartbeats are delayed as in a recording of your network, or as in a network profile. Without either, each kind of \
            network has its own rows. A missed budget of false suspicions is marked with '!', and makes the exit status 1. \
            docs/how-to/evaluate.md explains the results.

            Example: phi plan --profile wan --nodes 500 --every 500ms --every 2s
            Example: phi plan recordings --policy mistakes=1/30d,within=5s --html plan.html
            """)

    @Argument(help: "Trace or recording of your network, as for 'phi replay' (default: the network profile).")
    var trace: String?
    @Option(
        help: """
            Network profile to start with: \(ProfileOption.names), or a file from 'phi fit'. Without a trace, it also \
            gives the delays (default: any with a trace, and otherwise each of the others in turn).
            """,
        transform: Parsing.profile)
    var profile: ProfileOption?
    @Option(
        help: "Detection algorithm: 'adaptive' (default), or a baseline such as 'fixed,timeout=3s'.",
        transform: Parsing.model)
    var detector: DetectorSpec?
    @Option(
        help: """
            When to suspect, such as 'mistakes=1/1h,within=4s' (repeatable; default: the levels 'suspect' and 'evict' of \
            'phi detect').
            """, transform: Parsing.policy)
    var policy: [Policy] = []
    @Option(
        help: ArgumentHelp(
            """
            Interval between heartbeats, from 1ms to 1h (repeatable; default 500ms, 1s, 2s, and 5s, or in this proportion to the \
            interval of the recording). The topologies are planned for the first one (default 1s, or that of the recording).
            """, valueName: "duration"),
        transform: Parsing.duration)
    var every: [Duration] = []
    @Option(help: ArgumentHelp("Number of nodes.", valueName: "number"))
    var nodes = 100
    @Option(help: ArgumentHelp("Number of relays (default: one for each 10,000 nodes).", valueName: "number"))
    var relays: Int?
    @Option(
        help: ArgumentHelp(
            "Number of heartbeats of each node to learn from before the evaluation starts (default 10000).",
            valueName: "number"))
    var warmUp = 10_000
    @Option(
        help: ArgumentHelp(
            "Number of heartbeats that each node sends after that (default 20000).", valueName: "number"))
    var heartbeats = 20_000
    @Option(help: ArgumentHelp("Seed for random choices: equal seeds give equal results.", valueName: "number"))
    var seed: UInt64 = 1
    @Flag(inversion: .prefixedNo, help: "Whether to measure CPU use, by running detectors for a minute.")
    var timing = true
    @Flag(help: "Print one JSON object.")
    var json = false
    @Option(
        name: [.long, .customLong("report")],
        help: ArgumentHelp(
            "Also write a self-contained HTML page with a chart of detection times to this file.", valueName: "file"))
    var html: String?
    @OptionGroup(title: "Reading traces")
    var reading: TraceArguments

    /// Heartbeats per interval, which take about half a second to simulate. More of them need `--heartbeats`.
    private static let usualSample = 100_000
    private static let maxHeartbeats = 1_000_000
    private static let intervals = Duration.milliseconds(1)...Duration.seconds(3600)
    private static let nodesPerRelay = 10_000

    func validate() throws {
        guard nodes >= 1 else { throw ValidationError("--nodes must be at least 1, found \(nodes)") }
        if let relays, !(1...nodes).contains(relays) {
            throw ValidationError("--relays must be from 1 to \(nodes), the number of nodes; found \(relays)")
        }
        if let interval = every.first(where: { !Self.intervals.contains($0) }) {
            throw ValidationError("--every must be from 1ms to 1h, found \(interval.notation)")
        }
        guard warmUp >= 0, heartbeats >= 1, warmUp <= Self.maxHeartbeats, heartbeats <= Self.maxHeartbeats else {
            throw ValidationError(
                "--warm-up and --heartbeats must not exceed \(Self.maxHeartbeats), and --heartbeats must be at least 1")
        }
        if trace == nil { _ = try reading.files([]) }
        guard trace != nil || profile != ProfileOption.none else {
            throw ValidationError("--profile none says nothing about a network: name a trace, or another profile")
        }
        let detector = detector ?? .adaptive(.init())
        if trace != nil { try profile?.validate(for: detector) }
        try detector.validate(policy: policy.first)
    }

    func run() async throws {
        // Open the file before the computation, so that an unwritable path fails early.
        var file = try html.map { try OutputFile(path: $0, apartFrom: trace.map { [$0] } ?? []) }
        let notes = ReadingNotes()
        let networks = try networks(notes)
        let life = warmUp + heartbeats
        let sample = ForecastSample(
            nodes: min(nodes, max(1, Self.usualSample / life)), warmUp: warmUp, heartbeats: life, seed: seed)
        // Two digits, since the mean of recorded intervals is never round.
        let usual = networks[0].delays.recordedInterval.map(Self.rounded) ?? 1_000_000_000
        let intervals = every.isEmpty ? [usual / 2, usual, 2 * usual, 5 * usual] : every.map(\.nanoseconds)
        let forecasts = try await forecasts(every: Set(intervals).sorted(), sample, on: networks)
        let interval = every.first?.nanoseconds ?? usual
        let fleet = PlannedFleet(
            nodes: nodes, interval: interval, size: try size(interval),
            relays: relays ?? (nodes - 1) / Self.nodesPerRelay + 1,
            gather: HeartbeatRelay.Configuration().gather.nanoseconds)
        let cost = timing ? DetectorCost(detectors(networks[0].profile)[0], every: interval) : nil
        if timing { Console.note("phi: measuring detectors for a minute; --no-timing skips this") }
        let names = networks.map(\.name).joined(separator: ", ")
        let plan = try Plan(
            network: trace ?? (networks.count > 1 ? "profiles \(names)" : "profile \(names)"), fleet: fleet,
            sample: sample, forecasts: forecasts,
            size: size,
            cost: { try cost?.measure($0) })
        try file?.write(PlanPage(plan).html)
        try file?.finish()
        if json {
            Console.print(try WireJSON.encode(notes.adding(to: PlanReport(plan))))
        } else {
            for line in notes.lines + PlanReport(plan).table { Console.print(line) }
        }
        if !plan.missedBudgets.isEmpty { throw ExitCode(1) }
    }

    /// One detector for each policy, since the levels of a detector depend on each other.
    private func detectors(_ profile: NetworkProfile?) -> [PlannedDetector] {
        let spec = detector.flatMap { $0.isAdaptive ? nil : $0 } ?? .adaptive(.init(profile: profile?.lateness))
        let policies = policy.isEmpty ? [nil] : policy.map { Optional($0) }
        return policies.map { policy in
            let (detector, levels) = spec.under(policy)
            return PlannedDetector(detector, levels: levels)
        }
    }

    /// Runs all intervals on all networks, on all cores.
    private func forecasts(every intervals: [Int64], _ sample: ForecastSample, on networks: [Network]) async throws
        -> [(network: String, forecast: PolicyForecast)]
    {
        let runs = networks.flatMap { network in intervals.map { (network: network, interval: $0) } }
        return try await withThrowingTaskGroup(of: (Int, [PolicyForecast]).self) { group in
            for (number, run) in runs.enumerated() {
                let detectors = detectors(run.network.profile)
                group.addTask {
                    try Task.checkCancellation()
                    return (number, try sample.forecasts(of: detectors, every: run.interval, on: run.network.delays))
                }
            }
            let forecasts = try await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }
            return forecasts.flatMap { number, forecasts in forecasts.map { (runs[number].network.name, $0) } }
        }
    }

    /// An interval in nanoseconds with two significant digits, within what can be planned.
    private static func rounded(_ interval: Int64) -> Int64 {
        let interval = min(max(interval, 2 * intervals.lowerBound.nanoseconds), intervals.upperBound.nanoseconds / 5)
        var unit: Int64 = 1
        while interval / unit >= 100 { unit *= 10 }
        // 99 ms is 100 ms with some jitter.
        if interval / unit >= 50 { unit *= 5 }
        return (interval + unit / 2) / unit * unit
    }

    private func size(_ interval: Int64) throws -> HeartbeatSize {
        try HeartbeatSize(
            of: try NodeIdentity(group: "nodes", name: "node-\(nodes)"), every: interval,
            announcing: HeartbeatSender.announcementInterval, pinging: Int64(Socket.pingInterval) * 1_000_000)
    }

    // MARK: The network

    private struct Network: Sendable {
        var name: String
        var delays: PlannedNetwork
        /// What the detector starts with.
        var profile: NetworkProfile?
    }

    /// At least one. The profile `any` is the mean of all kinds of networks, and no network behaves like it.
    private func networks(_ notes: ReadingNotes) throws -> [Network] {
        if let trace {
            let known = try (profile ?? .builtIn("any")).load()
            return [
                Network(
                    name: trace, delays: try PlannedNetwork(recorded: rows(of: trace, notes), in: trace), profile: known
                )
            ]
        }
        let options =
            profile.map { [$0] } ?? NetworkProfile.builtInNames.filter { $0 != "any" }.map(ProfileOption.builtIn)
        return try options.map { option in
            guard let profile = try option.load() else {
                throw ValidationError("no network: name a trace or a profile")
            }
            let heartbeats = profile.provenance?.reduce(Int128(0)) { $0 + Int128($1.heartbeats) }
            let delays = PlannedNetwork(profile.lateness, heartbeats: heartbeats.map { Int(clamping: $0) })
            return Network(name: profile.name, delays: delays, profile: profile)
        }
    }

    private func rows(of path: String, _ notes: ReadingNotes) throws -> [TraceRow] {
        var rows: [TraceRow] = []
        // Delays are computed within runs of heartbeats that only gaps separate. Each run counts as a node.
        var (runs, runOfNode) = (0, [Int: Int]())
        let source = try reading.files([path])[0].open()
        try source.forEachArrival(onNote: notes.print) { row in
            if row.silence != .gap || runOfNode[row.node] == nil {
                runOfNode[row.node] = runs
                runs += 1
            }
            var row = row
            row.node = runOfNode[row.node] ?? 0
            rows.append(row)
        }
        return rows
    }
}
