import Foundation
import PhiAccrual
import PhiTestSupport

/// What leads up to one heartbeat of a node.
struct LifeStep {
    /// The time since the heartbeat before it, in seconds.
    var gap: Double
    /// Number of heartbeats that were lost in the gap.
    var lost: UInt32 = 0
    /// The interval that the heartbeat announces, in seconds; 0 for none.
    var announced = 0.0
    /// For how many seconds the heartbeat was on its way; nil if the node states no send times.
    var delay: Double?
    var restartsNode = false
    var restartsDetector = false
}

/// How the gaps of a node vary around its pace.
enum Spread: CaseIterable {
    case punctual, jittery, uneven, skewed
    /// Punctual, but one gap in fifty is a stall of any length up to eleven intervals.
    case stalling

    static let smooth: [Spread] = [.punctual, .jittery, .uneven, .skewed]
    /// Those whose gaps never reach the minimum timeout.
    static let bounded: [Spread] = [.punctual, .jittery, .uneven]
}

/// Draws the parts of lives.
struct LifeGenerator {
    var random: SplitMix64

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// Small and large numbers are equally likely.
    mutating func number(_ range: ClosedRange<Double>) -> Double {
        exp(.random(in: log(range.lowerBound)...log(range.upperBound), using: &random))
    }
    mutating func count(_ range: ClosedRange<Double>) -> Int { Int(number(range)) }
    mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[.random(in: elements.indices, using: &random)]
    }

    /// - Parameter drift: The factor by which the pace changes gradually from the first step to the last.
    mutating func steps(_ count: Int, at pace: Double, _ spread: Spread = .punctual, drift: Double = 1) -> [LifeStep] {
        (0..<count).map { LifeStep(gap: pace * pow(drift, Double($0) / Double(count)) * factor(spread)) }
    }

    /// In half of all lives, the node and the detector each restart twice.
    mutating func addRestarts(to life: inout [LifeStep], except spared: [Int] = []) {
        guard random.chance(0.5) else { return }
        for restart in [\LifeStep.restartsNode, \.restartsNode, \.restartsDetector, \.restartsDetector] {
            let place = Int.random(in: life.indices, using: &random)
            if !spared.contains(place) { life[place][keyPath: restart] = true }
        }
    }

    private mutating func factor(_ spread: Spread) -> Double {
        switch spread {
        case .punctual: return .random(in: 0.99...1.01, using: &random)
        case .jittery: return .random(in: 0.7...1.3, using: &random)
        case .uneven: return .random(in: 0.3...1.7, using: &random)
        case .stalling: return random.chance(0.02) ? .random(in: 3...11, using: &random) : factor(.punctual)
        case .skewed:
            let angle = Double.random(in: 0..<2 * Double.pi, using: &random)
            let normal = (2 * random.exponential()).squareRoot() * cos(angle)
            return exp(0.4 * normal)
        }
    }
}

extension [LifeStep] {
    func announcing(_ interval: Double) -> [LifeStep] {
        map { step in
            var step = step
            step.announced = interval
            return step
        }
    }
}
