import PhiCMath

/// The one list of all detectors. Parsing, help, comparison, charts, benchmarks, and tests derive from it.
///
/// A new baseline needs a file like `ChenModel.swift`, with its model, parameters, and table, and an entry here.
package enum DetectorRegistry {
    /// One model with its names and its place in comparisons.
    package struct Entry: Sendable {
        /// The name of the model, which stands for its first preset.
        package let name: String
        /// The authors' settings. The first one is the default.
        package let presets: [Preset]
        /// Place among the compared baselines: its order in tables, its colour and dash pattern in charts. Nil if it is
        /// not one of them.
        package let place: Int?
        /// The values of a second parameter with which a comparison tries it; only nil if it has none. That parameter is usually
        /// the number of gaps in its window.
        package let windows: [Int?]
        /// What titles call the second parameter.
        fileprivate let windowName: String
        private let sweep: (@Sendable (_ interval: Double, _ window: Int, ParameterGrid) -> ParameterSweep)?

        /// - Parameter sweep: The values to compare on a trace whose nodes have this interval, in nanoseconds; nil: the
        ///   detector has no parameter to compare by.
        fileprivate init<Parameters: DetectorParameters>(
            _ parameters: Parameters, presets: [Preset] = [], place: Int? = nil, windows: [Int?] = [32, 200, 1000],
            windowName: String = "window",
            sweep: (@Sendable (_ interval: Double, _ window: Int, ParameterGrid) -> ParameterSweep)? = nil
        ) {
            name = Parameters.detectorName
            self.windows = windows
            self.windowName = windowName
            self.presets = presets.isEmpty ? [Preset([name], parameters)] : presets
            (self.place, self.sweep) = (place, sweep)
        }

        package var spec: DetectorSpec { presets[0].spec }
        package var names: [String] { [name] + presets.flatMap(\.names).filter { $0 != name } }
        /// - Parameter places: Indices of the usual values, which may lie between two of them. Nil gives the usual values.
        package func sweep(interval: Double, window: Int? = nil, at places: [Double]? = nil) -> ParameterSweep? {
            sweep?(interval, window ?? 1000, ParameterGrid(places: places))
        }
    }

    /// Parameters under one or more names: those of the systems that use them.
    package struct Preset: Sendable {
        package let names: [String]
        package let spec: DetectorSpec

        fileprivate init<Parameters: DetectorParameters>(_ names: [String], _ parameters: Parameters) {
            (self.names, spec) = (names, DetectorSpec(parameters))
        }
    }

    package static let adaptive = Entry(AdaptiveModel.Parameters(), windows: [nil]) { _, _, _ in
        .policies(AdaptiveModel.Parameters(), .price, prices)
    }

    /// In sweeps, the baselines have the settings that their authors recommend. Exceptions are floors and pauses that
    /// are absolute times unrelated to the interval of the trace; these are turned off. Each is also tried with several windows.
    package static let all: [Entry] = [
        adaptive,
        Entry(NormalModel.Parameters(), place: 1) { _, window, grid in
            .policies(NormalModel.Parameters(window: window, floor: 0), .phi, grid.phis)
        },
        Entry(FixedModel.Parameters(), place: 0, windows: [nil]) { interval, _, grid in
            .varying(grid.geometric(0.9, 500, 60)) { (parameters: inout FixedModel.Parameters, multiple) in
                parameters.timeout = .parameter(multiple * interval)
            }
        },
        Entry(
            LogisticModel.Parameters(),
            presets: [
                Preset(["akka", "pekko"], LogisticModel.Parameters.akka),
                Preset(["hazelcast"], LogisticModel.Parameters.hazelcast),
            ], place: 2
        ) { interval, window, grid in
            var parameters = LogisticModel.Parameters()
            (parameters.minStdDeviation, parameters.acceptableHeartbeatPause) = (.nanoseconds(1), .zero)
            parameters.resolution = .parameter((interval / 1e4).rounded(.down))
            parameters.firstHeartbeatEstimate = .parameter(interval)
            parameters.maxSampleSize = window
            parameters.learnsEveryGap = true
            return .policies(parameters, .phi, grid.phis)
        },
        Entry(
            ExponentialModel.Parameters(),
            presets: [
                Preset(["cassandra"], ExponentialModel.Parameters.cassandra),
                Preset(["chitchat"], ExponentialModel.Parameters.chitchat),
            ], place: 3
        ) { interval, window, grid in
            var parameters = ExponentialModel.Parameters()
            parameters.samplingWindowSize = window
            parameters.initialInterval = .parameter(interval)
            parameters.maxInterval = .parameter(1000 * interval)
            return .policies(parameters, .phi, grid.geometric(0.3, 200, 60))
        },
        Entry(ChenModel.Parameters(), place: 4) { interval, window, grid in
            .varying(grid.multiples) { (parameters: inout ChenModel.Parameters, multiple) in
                parameters.window = window
                parameters.alpha = .parameter(multiple * interval)
            }
        },
        Entry(BertierModel.Parameters(), place: 5) { _, window, grid in
            .varying(grid.geometric(0.1, 300, 60)) { (parameters: inout BertierModel.Parameters, factor) in
                parameters.window = window
                parameters.phi = factor
            }
        },
        Entry(TwoWindowModel.Parameters(), place: 6) { interval, window, grid in
            .varying(grid.multiples) { (parameters: inout TwoWindowModel.Parameters, multiple) in
                parameters.n2 = window
                parameters.margin = .parameter(multiple * interval)
            }
        },
        Entry(EmpiricalModel.Parameters(), place: 7) { _, window, grid in
            .varying(grid.shares) { (parameters: inout EmpiricalModel.Parameters, share) in
                parameters.window = window
                (parameters.threshold, parameters.scalingFactor) = share
            }
        },
        Entry(LongestModel.Parameters(), place: 8) { _, window, grid in
            .varying(grid.geometric(0.5, 20, 30)) { (parameters: inout LongestModel.Parameters, factor) in
                parameters.window = window
                parameters.factor = factor
            }
        },
        // It keeps no window. But its maximum limits how few mistakes it can make, so it gets the best of several.
        Entry(PeaksModel.Parameters(), place: 9, windows: [15, 30, 60, 250], windowName: "maximum") {
            interval, maximum, grid in
            .varying(grid.geometric(1, 16, 30)) { (parameters: inout PeaksModel.Parameters, factor) in
                parameters.factor = factor
                parameters.maximum = Double(maximum)
                parameters.interval = .parameter(interval)
            }
        },
        Entry(SelfTuningModel.Parameters()),
    ]

    package static let baselines = all.filter { !$0.spec.isAdaptive }
    /// The baselines of a comparison, in the order of their places.
    package static let compared = baselines.filter { $0.place != nil }.sorted { ($0.place ?? 0) < ($1.place ?? 0) }

    /// - Parameter name: The name of a model, or another name of one of its presets.
    package static func entry(named name: String) -> Entry? { all.first { $0.names.contains(name) } }
    /// The name of a model for people, with the system whose port it is, and with its window.
    package static func title(of name: String, window: Int? = nil) -> String {
        let system = entry(named: name)?.names.dropFirst().first.map { $0.prefix(1).uppercased() + $0.dropFirst() }
        let title = system.map { "\($0) (\(name))" } ?? name
        guard let window else { return title }
        return "\(title), \(entry(named: name)?.windowName ?? "window") \(window)"
    }

    static func spec(named name: String) -> DetectorSpec? {
        guard let entry = entry(named: name) else { return nil }
        return entry.presets.first { $0.names.contains(name) }?.spec ?? entry.spec
    }

    /// The parameters under which a comparison varies the policy of a model.
    /// - Parameter interval: The interval of the trace, in nanoseconds.
    package static func comparedParameters<Parameters: DetectorParameters>(
        _: Parameters.Type = Parameters.self, interval: Double
    ) -> Parameters {
        for entry in all where entry.name == Parameters.detectorName {
            guard entry.spec.usesPolicy, let value = entry.sweep(interval: interval)?.values.first else { continue }
            if let own = value.spec.parameters as? Parameters { return own }
        }
        return Parameters()
    }

    /// Dense enough that no significant operating point lies between two prices.
    package static let prices = geometric(0.5, 5e5, 81)

    /// Values from `first` to `last` with equal ratios.
    package static func geometric(_ first: Double, _ last: Double, _ count: Int) -> [Double] {
        ParameterGrid(places: nil).geometric(first, last, count)
    }
}

/// Gives the usual values of a parameter, or values between them.
private struct ParameterGrid {
    let places: [Double]?

    func geometric(_ first: Double, _ last: Double, _ count: Int) -> [Double] {
        (places ?? (0..<count).map(Double.init)).map { first * pow(last / first, $0 / Double(count - 1)) }
    }

    var phis: [Double] { geometric(0.02, 300, 60) }
    /// Margins, in intervals.
    var multiples: [Double] { geometric(0.003, 300, 60) }
    /// Pairs of threshold and scaling factor. The threshold rises to 1, the longest gap in the window. Then the factor
    /// falls, which lengthens the timeout further.
    var shares: [(Double, Double)] {
        (places ?? (0..<60).map(Double.init)).map {
            $0 < 30 ? (1 - 0.1 * pow(0.001 / 0.1, $0 / 29), 1) : (1, pow(0.02, ($0 - 30) / 29))
        }
    }
}

extension Duration {
    /// Clamped to the range that parameters allow, because a trace can have any interval.
    fileprivate static func parameter(_ nanoseconds: Double) -> Duration {
        min(max(.nanoseconds(1), .nanoseconds(Int64(saturating: nanoseconds))), .maxParameter)
    }
}
