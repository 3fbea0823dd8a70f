import PhiAccrual
import PhiEvaluation

/// The comparisons on several traces together.
package struct ComparisonResults: Sendable, Encodable {
    package struct Trace: Sendable, Encodable {
        package var name: String
        /// Number of judged heartbeats.
        package var samples: Int
        /// Number of all fresh heartbeats.
        package var heartbeats: Int
        package var curves: [ParetoCurve]
        /// Calibration of the adaptive φ, where it is significant.
        package var calibration: [Calibration]

        private enum Keys: String, CodingKey { case name, samples, heartbeats, curves, calibration }
        package func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Keys.self)
            try object.encode(name, forKey: .name)
            try object.encode(samples, forKey: .samples)
            try object.encode(heartbeats, forKey: .heartbeats)
            try object.encode(curves, forKey: .curves)
            try object.encode(calibration.map(EncodedCalibration.init), forKey: .calibration)
        }
    }
    private struct EncodedCalibration: Encodable {
        let calibration: Calibration
        private enum Keys: String, CodingKey {
            case phi, expected
            case log10Error = "log10_error"
        }
        func encode(to encoder: any Encoder) throws {
            var object = encoder.container(keyedBy: Keys.self)
            try object.encode(calibration.phi, forKey: .phi)
            try object.encode(calibration.expected, forKey: .expected)
            try object.encodeIfPresent(calibration.log10Error, forKey: .log10Error)
        }
    }
    package private(set) var traces: [Trace] = []
    package private(set) var cells: [ComparisonCell] = []
    /// The same cells with parameters chosen on the first half of each trace and judged on the second.
    package private(set) var holdOut: [HoldOutCell] = []
    private var settings: [SettingCosts] = []

    /// Nil if no trace is long enough.
    package var oneSetting: OneSettingTable? { OneSettingTable(settings) }

    /// The share of all heartbeats that were judged, 0 ... 1. The others belong to the warm-up of their node, or end an outage.
    package var judgedShare: Double {
        Double(traces.map(\.samples).reduce(0, +)) / Double(max(1, traces.map(\.heartbeats).reduce(0, +)))
    }

    package static let baselineNames = DetectorRegistry.compared.map(\.name)

    package init() {}

    package mutating func add(_ comparison: DetectorComparison) {
        traces.append(
            Trace(
                name: comparison.name, samples: comparison.samples, heartbeats: comparison.heartbeats,
                curves: [comparison.adaptive] + comparison.baselines,
                calibration: comparison.calibration))
        cells += comparison.cells
        holdOut += comparison.holdOut
        if let costs = comparison.settings { settings.append(costs) }
    }

    /// The cells of every other trace. Constants are chosen on one half of the traces and verified on the other half.
    package func half(_ remainder: Int) -> [ComparisonCell] {
        let names = Set(traces.enumerated().filter { $0.offset % 2 == remainder }.map(\.element.name))
        return cells.filter { names.contains($0.trace) }
    }

    private enum Keys: String, CodingKey {
        case traces, cells
        case holdOut = "hold_out"
        case geometricMean = "geometric_mean"
        case interval = "geometric_mean_interval"
        case worst
        case oneSetting = "one_setting"
        case judgedShare = "judged_share"
    }
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: Keys.self)
        try object.encode(traces, forKey: .traces)
        try object.encode(cells, forKey: .cells)
        try object.encode(holdOut, forKey: .holdOut)
        try object.encode(cells.geometricMean, forKey: .geometricMean)
        try object.encode(cells.resampledGeometricMean, forKey: .interval)
        try object.encode(cells.worst?.ratio, forKey: .worst)
        try object.encode(oneSetting, forKey: .oneSetting)
        try object.encode(judgedShare, forKey: .judgedShare)
    }
}
