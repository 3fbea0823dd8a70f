import PhiAccrual
import PhiConfiguration
import PhiPlanning

extension ServiceConfiguration {
    /// What the policies of all nodes mean for a new node with one heartbeat per second, in sentences. Empty for baseline
    /// detectors, whose parameters say it.
    ///
    /// Computing it takes some milliseconds.
    var timeoutForecast: [String] {
        guard let parameters = model.parameters as? AdaptiveModel.Parameters else { return [] }
        let policies = levels.map(\.policy)
        let timeouts = TimeoutForecast(AdaptiveModel.self, parameters, policies, on: .quiet, after: [1, 100, 10_000])
            .timeouts
        let timeout = timeouts.map(\.[0].inTenths)
        var sentences = [
            "level \(levels[0].name): a new node is suspected after \(timeout[0]) intervals of silence; after 100 "
                + "heartbeats, the timeout is \(timeout[1]) intervals, and after 10,000 about \(timeout[2])"
        ]
        // A multiple gives at least a second, which is one interval here.
        switch suspicion.onClose {
        case .intervals(let intervals):
            sentences[0] += "; a killed process is suspected after \(max(1, intervals).inTenths) intervals"
        case .time: sentences[0] += "; a killed process is suspected after \(suspicion.onClose)"
        case .never: break
        }
        let complete = TimeoutRule.completePolicies(policies)
        for (index, level) in levels.enumerated() {
            let second: Int64 = 1_000_000_000
            if level.policy.endsBetweenHeartbeats(interval: second),
                let warning = level.policy.warning(level: level.name, interval: second)
            {
                sentences.append("for a node that sends every second, \(warning)")
                continue
            }
            guard let maximum = complete[index].within else { continue }
            if let phi = level.policy.phi, maximum.isReached(by: timeouts[2][index]) {
                sentences.append(
                    "level \(level.name): even after 10,000 heartbeats of a node, \(Policy.phi(phi)) is not reached before "
                        + "the maximum timeout within=\(maximum), which decides")
            }
            if case .intervals(let intervals) = maximum, intervals < 2 {
                sentences.append(
                    "level \(level.name): within=\(maximum) is below two intervals, so one lost heartbeat causes a false "
                        + "suspicion")
            }
        }
        return sentences
    }

    /// The timeouts that the policies of `levels`, and those of single groups and nodes, give a new node with one heartbeat per
    /// second, in one sentence for each policy. Empty for baseline detectors.
    ///
    /// Computing it takes some hundredths of a second for each policy.
    var timeoutTable: [String] {
        guard let parameters = model.parameters as? AdaptiveModel.Parameters else { return [] }
        func timeouts(_ policies: [Policy]) -> [[[Double]]] {
            SimulatedLink.allCases.map {
                TimeoutForecast(AdaptiveModel.self, parameters, policies, on: $0, after: [10, 100, 1000, 10_000])
                    .timeouts
            }
        }
        func sentence(_ name: String, _ timeouts: [[[Double]]], _ index: Int) -> String {
            let links = zip(SimulatedLink.allCases, timeouts).map { link, timeouts in
                let intervals = timeouts.map(\.[index].inTenths).joined(separator: ", ")
                return "\(intervals) on a \(link.rawValue) link"
            }
            return "\(name): \(links.joined(separator: "; "))"
        }
        let common = timeouts(levels.map(\.policy))
        var sentences = ["timeouts in intervals after 10, 100, 1,000, and 10,000 heartbeats of a node:"]
        sentences += levels.enumerated().map { sentence("\($1.name) at \($1.policy)", common, $0) }
        var shown = Set(levels.map(\.policy))
        for override in policies.entries where shown.insert(override.policy).inserted {
            sentences.append(sentence("\(override.policy)", timeouts([override.policy]), 0))
        }
        return sentences
    }
}

extension TimeoutBound {
    /// Whether a timeout is as long as this bound, up to rounding.
    /// - Parameter timeout: In intervals of one second.
    fileprivate func isReached(by timeout: Double) -> Bool {
        switch self {
        case .time(let time): timeout * 1e9 >= 0.999 * Double(time)
        case .intervals(let intervals): timeout >= 0.999 * intervals
        case .never: false
        }
    }
}

extension Double {
    /// Rounded to a tenth: `6.5`, or `2`.
    fileprivate var inTenths: String {
        let tenths = Int((self * 10).rounded())
        return tenths % 10 == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)"
    }
}
