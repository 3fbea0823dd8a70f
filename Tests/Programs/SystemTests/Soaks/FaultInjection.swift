import Foundation
import PhiAccrual

/// Kills and stops running nodes in several steps, and keeps what happened to which node. A node has faults in one step only.
struct FaultInjection {
    enum Fault: Hashable {
        case kill, stop
        /// SIGSTOP, and SIGCONT after this many seconds.
        case pause(Double)
    }
    enum Goal: Hashable {
        /// The node is suspected within this many seconds after the signal.
        case detection(Double)
        case noSuspicion
        /// Level `suspect` trusts the node again within an interval after SIGCONT, and level `evict` never suspects it.
        case shortSuspicion
    }
    struct Signal {
        let node: String
        let at: Date
        /// When a paused node was continued.
        var end: Date?
    }
    struct Step {
        let fault: Fault
        let goal: Goal
        var signals: [Signal] = []

        /// Signals after which a node sends nothing more.
        var crashes: [Signal] { if case .pause = fault { [] } else { signals } }
    }
    /// A node's processes: `phi beat`, and an agent of Serf if it takes part.
    struct Node {
        let name: String
        let programs: [RunningProgram]

        func signal(_ number: Int32) -> Date {
            defer { for program in programs { program.signal(number) } }
            return Date()
        }
    }

    private(set) var steps: [Step] = []
    private var intact: [Node]
    /// Seconds between two heartbeats.
    let interval: Double
    private var random: SplitMix64

    init(_ nodes: [Node], interval: Double, random: SplitMix64) {
        var random = random
        intact = nodes.shuffled(using: &random)
        (self.interval, self.random) = (interval, random)
    }

    /// Applies a fault to `count` nodes that had none, `times` times in turn.
    mutating func apply(_ fault: Fault, times: Int = 1, to count: Int = 1, goal: Goal) async throws {
        var step = Step(fault: fault, goal: goal)
        let nodes = Array(intact.prefix(count))
        intact.removeFirst(count)
        for number in 0..<times {
            let node = nodes[number % count]
            var signal = Signal(node: node.name, at: node.signal(fault == .kill ? SIGKILL : SIGSTOP))
            if case .pause(let seconds) = fault {
                try await Task.sleep(for: .seconds(seconds))
                signal.end = node.signal(SIGCONT)
            }
            step.signals.append(signal)
            // Stops begin at any time between two heartbeats.
            let rest = fault == .kill ? 2 : Double.random(in: 1...2, using: &random)
            try await Task.sleep(for: .seconds(rest * interval))
        }
        steps.append(step)
    }

    /// Nodes that were killed, or stopped for good.
    var crashed: [String] { steps.flatMap(\.crashes).map(\.node) }

    /// The last signal that a node received before an instant, and the goal of its step.
    func lastSignal(to node: String, before date: Date) -> (signal: Signal, goal: Goal)? {
        for step in steps {
            if let signal = step.signals.last(where: { $0.node == node && $0.at <= date }) {
                return (signal, step.goal)
            }
        }
        return nil
    }
}
