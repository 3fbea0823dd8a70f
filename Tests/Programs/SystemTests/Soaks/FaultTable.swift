import Foundation
import PhiAccrual
import PhiEvents

/// The suspicions that one failure detector reported, in order.
struct SuspicionHistory {
    struct Suspicion {
        let node: String
        let at: Date
        /// When the node was trusted again.
        var end: Date?
    }
    /// The detector, in Markdown.
    let title: String
    private(set) var suspicions: [Suspicion] = []

    /// The history of one level, from the events that a subscriber printed.
    init(_ title: String, of watch: RunningProgram, level: String = "suspect") {
        self.title = title
        for transition in watch.transitions where transition.level == level {
            add(transition.node, isSuspected: transition.to == .suspected, at: transition.reportedAt)
        }
    }
    /// The history of a Serf cluster, from the log of one agent.
    init(_ title: String, ofSerf observer: RunningProgram) {
        self.title = title
        for (line, at) in observer.timedOutput {
            // Such as: 2026/01/31 12:00:00 [INFO] serf: EventMemberFailed: node-3 127.5.6.3
            let words = line.split(separator: " ").drop { $0 != "serf:" }.dropFirst().prefix(2).map(String.init)
            guard words.count == 2 else { continue }
            if words[0] == "EventMemberFailed:" { add(words[1], isSuspected: true, at: at) }
            if words[0] == "EventMemberJoin:" { add(words[1], isSuspected: false, at: at) }
        }
    }

    private mutating func add(_ node: String, isSuspected: Bool, at: Date) {
        if isSuspected {
            suspicions.append(Suspicion(node: node, at: at))
        } else if let index = suspicions.lastIndex(where: { $0.node == node && $0.end == nil }) {
            suspicions[index].end = at
        }
    }

    /// Seconds from the signal to the suspicion that stays.
    func detectionTime(after signal: FaultInjection.Signal) -> Double? {
        suspicions.first { $0.node == signal.node && $0.at >= signal.at && $0.end == nil }
            .map { $0.at.timeIntervalSince(signal.at) }
    }
}

/// A Markdown table with a row per step of a fault injection, and a column per failure detector.
struct FaultTable {
    let faults: FaultInjection
    let histories: [SuspicionHistory]

    var lines: [String] {
        var rows: [[String]] = [["step", "expected"] + histories.map(\.title)]
        rows.append(Array(repeating: "---", count: histories.count + 2))
        rows += faults.steps.map { step in [step.title, step.goal.title] + histories.map { cell(step, $0) } }
        // Suspicions of nodes that no signal had reached.
        let others = histories.map { history in
            "\(history.suspicions.count { faults.lastSignal(to: $0.node, before: $0.at) == nil })"
        }
        rows.append(["no fault", "0 suspicions"] + others)
        return rows.map { "| \($0.joined(separator: " | ")) |" }
    }

    /// Detection times. For pauses, the number of false suspicions, and the longest time from SIGCONT until trust returned.
    private func cell(_ step: FaultInjection.Step, _ history: SuspicionHistory) -> String {
        if case .detection = step.goal {
            return step.signals.map { history.detectionTime(after: $0)?.hundredths ?? "none" }.joined(separator: ", ")
        }
        let nodes = Set(step.signals.map(\.node))
        let caused = history.suspicions.filter { nodes.contains($0.node) }.compactMap { suspicion in
            faults.lastSignal(to: suspicion.node, before: suspicion.at).map { (suspicion, $0.signal) }
        }
        let delays = caused.compactMap { suspicion, signal in
            signal.end.flatMap { suspicion.end?.timeIntervalSince($0) }
        }
        return "\(caused.count) of \(step.signals.count)" + (delays.max().map { ", \($0.hundredths)" } ?? "")
    }
}

extension FaultInjection.Step {
    fileprivate var title: String {
        switch fault {
        case .kill: "\(signals.count) × SIGKILL"
        case .stop: "\(signals.count) × SIGSTOP for good"
        case .pause(let seconds): "\(signals.count) × SIGSTOP for \(seconds.short)"
        }
    }
}

extension FaultInjection.Goal {
    fileprivate var title: String {
        switch self {
        case .detection(let seconds): "within \(seconds.short)"
        case .noSuspicion: "0 suspicions"
        case .shortSuspicion: "trusted again within an interval, never evicted"
        }
    }
}

extension Double {
    /// Seconds, to the hundredth.
    fileprivate var hundredths: String { String(format: "%.2f s", self) }
    /// Seconds, without zeros at the end.
    fileprivate var short: String { String(format: "%g s", self) }
}
