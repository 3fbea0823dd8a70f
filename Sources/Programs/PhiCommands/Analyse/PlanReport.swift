import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiPlanning

/// A plan as one JSON object, or as tables.
struct PlanReport: Encodable {
    private let plan: Plan
    init(_ plan: Plan) { self.plan = plan }

    private enum Keys: String, CodingKey {
        case network, seed, nodes, relays, policies, topologies, sources
        case simulatedNodes = "simulated_nodes"
        case warmUp = "warm_up_heartbeats"
        case heartbeats = "simulated_heartbeats"
        case interval = "interval_seconds"
    }
    private enum RowKeys: String, CodingKey, CaseIterable {
        case network, level, policy, possible
        case budget = "budget_per_month"
        case verdict = "budget_verdict"
        case interval = "interval_seconds"
        case median = "detection_time_median_seconds"
        case late = "detection_time_p99_seconds"
        case mistakes = "false_suspicions_per_month"
        case fewest = "false_suspicions_per_month_low"
        case most = "false_suspicions_per_month_high"
        case bytes = "bytes_per_day"

        var source: Plan.Source? {
            switch self {
            case .network, .level, .policy, .interval, .budget: nil
            case .median, .late, .mistakes, .fewest, .most, .possible, .verdict: .simulated
            case .bytes: .computed
            }
        }
    }
    private enum PossibleKeys: String, CodingKey {
        case mistakes = "mistakes_per_heartbeat"
        case within = "possible_within_seconds"
    }
    private enum LoadKeys: String, CodingKey {
        case topology, sources
        case messages = "messages_per_second"
        case bytes = "bytes_per_second"
        case cores = "detector_cpu_seconds_per_second"
        case memory = "memory_bytes_per_detector"
    }

    func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Keys.self)
        try object.encode(plan.network, forKey: .network)
        try object.encode(plan.sample.seed, forKey: .seed)
        try object.encode(plan.sample.nodes, forKey: .simulatedNodes)
        try object.encode(plan.sample.warmUp, forKey: .warmUp)
        try object.encode(plan.sample.heartbeats, forKey: .heartbeats)
        var rows = object.nestedUnkeyedContainer(forKey: .policies)
        for row in plan.rows {
            var fields = rows.nestedContainer(keyedBy: RowKeys.self)
            let forecast = row.forecast
            try fields.encode(Double(forecast.interval) / 1e9, forKey: .interval)
            try fields.encode(row.network, forKey: .network)
            try fields.encode(forecast.level, forKey: .level)
            try fields.encode(forecast.policy, forKey: .policy)
            try fields.encode(forecast.detectionTimeMedian, forKey: .median)
            try fields.encode(forecast.detectionTimeP99, forKey: .late)
            try fields.encode(forecast.falseSuspicions.perMonth, forKey: .mistakes)
            try fields.encode(forecast.falseSuspicions.low, forKey: .fewest)
            try fields.encode(forecast.falseSuspicions.high, forKey: .most)
            try fields.encode(row.bytesPerDay, forKey: .bytes)
            try fields.encode(forecast.budget?.perMonth, forKey: .budget)
            try fields.encode(forecast.budget?.verdict.rawValue, forKey: .verdict)
            guard let shortfall = forecast.shortfall else {
                try fields.encodeNil(forKey: .possible)
                continue
            }
            var possible = fields.nestedContainer(keyedBy: PossibleKeys.self, forKey: .possible)
            try possible.encode(shortfall.mistakesPerHeartbeat, forKey: .mistakes)
            try possible.encode(shortfall.possibleWithin.map { Double($0) / 1e9 }, forKey: .within)
        }
        try object.encode(plan.fleet.nodes, forKey: .nodes)
        try object.encode(plan.fleet.relays, forKey: .relays)
        try object.encode(Double(plan.fleet.interval) / 1e9, forKey: .interval)
        var loads = object.nestedUnkeyedContainer(forKey: .topologies)
        for load in plan.loads {
            var fields = loads.nestedContainer(keyedBy: LoadKeys.self)
            try fields.encode(load.topology, forKey: .topology)
            try fields.encode(load.traffic.messages, forKey: .messages)
            try fields.encode(load.traffic.bytes, forKey: .bytes)
            try fields.encodeIfPresent(load.cost?.cores, forKey: .cores)
            try fields.encodeIfPresent(load.memory, forKey: .memory)
            var sources = fields.nestedContainer(keyedBy: LoadKeys.self, forKey: .sources)
            try sources.encode(load.traffic.source.rawValue, forKey: .messages)
            try sources.encode(load.traffic.source.rawValue, forKey: .bytes)
            try sources.encodeIfPresent(load.cost?.source.rawValue, forKey: .cores)
            if load.memory != nil { try sources.encode(Plan.Source.benchmarked.rawValue, forKey: .memory) }
        }
        let rowSources = RowKeys.allCases.map { ($0.rawValue, $0.source) }
        let sources = Dictionary(uniqueKeysWithValues: rowSources).compactMapValues { $0?.rawValue }
        try object.encode(sources, forKey: .sources)
    }

    // MARK: Tables

    var table: [String] {
        let columns = plan.columns
        let rows =
            [columns.map(\.title), columns.map { $0.source?.rawValue ?? "" }]
            + plan.rows.indices.map { row in columns.map { $0.cells[row] } }
        let loads = plan.loads.map { load in
            [
                load.topology, load.traffic.messages.grouped, load.traffic.bytes.formattedBytes,
                load.traffic.source.rawValue, load.cost?.cores.cores ?? "-", load.cost?.source.rawValue ?? "-",
                load.memory?.formattedBytes ?? "-",
            ]
        }
        let sample = plan.sample
        return [
            "Network: \(plan.network.escapingControls). Simulated at each interval: \(counted(sample.nodes, "node")) with "
                + "\(sample.heartbeats) heartbeats each, seed \(sample.seed).", "",
        ]
            + aligned(rows) + plan.missedBudgets.map { "! \($0)" }
            + ["", "\(counted(plan.fleet.nodes, "node")), one heartbeat every \(interval(plan.fleet.interval)):", ""]
            + aligned(
                [["TOPOLOGY", "MESSAGES/S", "BYTES/S", "SOURCE", "DETECTOR CPU", "SOURCE", "MEMORY OF EACH"]] + loads)
    }

    private func interval(_ interval: Int64) -> String { (Double(interval) / 1e9).formattedDuration }
}

extension Double {
    /// A whole number with commas between thousands: `99,990,000`. From 10¹⁵ on, which no double holds exactly, in powers of ten.
    fileprivate var grouped: String {
        guard self < 1e15 else { return formattedToThreeDigits }
        let digits = Array(decimals(self < 10 && self != rounded() ? 1 : 0))
        guard !digits.contains(".") else { return String(digits) }
        return digits.enumerated().reduce(into: "") { text, digit in
            if digit.offset > 0, (digits.count - digit.offset).isMultiple(of: 3) { text += "," }
            text.append(digit.element)
        }
    }

    /// Processor time per second, as a share of one core or as a number of them.
    fileprivate var cores: String {
        self < 0.9995 ? "\((self * 100).formattedToThreeDigits) % of a core" : "\(formattedToThreeDigits) cores"
    }
}
