import PhiAccrual

/// The costs of one detector on each block of a recording, for each value of its parameter.
struct BlockCosts: Sendable {
    let detector: String
    private let parameters: [String]
    /// That of each parameter, or none at all.
    private let windows: [Int?]
    // Index: block · parameters + parameter. The elements are small because there may be a million of them.
    private var mistakes: [Int32]
    private var timeouts: [Float]  // s, sum over a block

    /// - Parameter passes: Costs with timeouts in seconds, in the order of the parameters: one pass for all of them, or
    ///   one for each. In a pass, the index is block · parameters + parameter.
    init(
        _ detector: String, _ parameters: [String], _ plan: BootstrapBlocks, _ passes: [[SweepCost]],
        windows: [Int?] = []
    ) {
        self.windows = windows
        self.detector = detector
        self.parameters = parameters
        mistakes = Array(repeating: 0, count: plan.blocks.count * parameters.count)
        timeouts = Array(repeating: 0, count: mistakes.count)
        var first = 0  // of the parameters of a pass
        for pass in passes where !pass.isEmpty {
            let width = pass.count / plan.blocks.count
            for block in plan.blocks.indices {
                for offset in 0..<width {
                    let cost = pass[block * width + offset]
                    let index = block * parameters.count + first + offset
                    // Counts late heartbeats (`MistakeRule.Punctuality`). A detector that suspects always makes only one mistake,
                    // and must not look like a good one.
                    mistakes[index] = Int32(clamping: cost.late)
                    timeouts[index] = Float(cost.timeouts)
                }
            }
            first += width
        }
    }

    /// The curve of the detector if block *i* occurred `times[i]` times.
    func curve(_ plan: BootstrapBlocks, counting times: [Int]) -> ParetoCurve {
        var sums = [Double](repeating: 0, count: parameters.count)
        var counts = [Int](repeating: 0, count: parameters.count)
        for (block, times) in times.enumerated() where times > 0 {
            let row = block * parameters.count..<(block + 1) * parameters.count
            Self.add(timeouts.span.extracting(row), to: &sums) { $0 + Double(times) * Double($1) }
            Self.add(mistakes.span.extracting(row), to: &counts) { $0 &+ times &* Int($1) }
        }
        let heartbeats = Double(max(1, plan.heartbeats(counting: times)))
        return ParetoCurve(
            detector: detector,
            points: parameters.indices.map { parameter in
                ParetoCurve.Point(
                    parameter: parameters[parameter], mistakes: counts[parameter],
                    rate: Double(counts[parameter]) / heartbeats, timeout: sums[parameter] / heartbeats,
                    window: windows.isEmpty ? nil : windows[parameter])
            })
    }

    /// A bootstrap does this for each block of each draw. Without checks of indices, the compiler uses vector instructions.
    @inline(always) private static func add<Cost, Sum>(
        _ row: Span<Cost>, to sums: inout [Sum], by add: (Sum, Cost) -> Sum
    ) {
        precondition(row.count == sums.count)
        var sums = sums.mutableSpan
        for index in row.indices { sums[unchecked: index] = add(sums[unchecked: index], row[unchecked: index]) }
    }
}
