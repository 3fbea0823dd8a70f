import PhiAccrual
import PhiPlainText

/// An invalid scenario: the file, the line, and the reason.
package struct InvalidScenario: Error, Hashable, Sendable, CustomStringConvertible {
    package let file: String
    /// Nil if the file as a whole is invalid.
    package let line: Int?
    package let reason: String

    package var description: String {
        guard let line else { return "\(file): \(reason.escapingControls)" }
        return "\(file), line \(line): \(reason.escapingControls)"
    }
}

extension Scenario {
    /// Reads a scenario: one statement per line, and comments after `#`.
    ///
    ///     nodes 200 group=web every=1s
    ///     network delay=20ms jitter=5ms loss=1%
    ///     run 60s
    ///     at 10s crash 20 group=web apart=1s
    ///
    /// - Parameter file: The name of the file, for messages.
    /// - Throws: For the first invalid line.
    package init(parsing text: String, file: String) throws(InvalidScenario) {
        self.init()
        var linesOfFaults: [Int] = []
        for (index, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let statement = line.prefix { $0 != "#" }
            guard statement.contains(where: { !$0.isWhitespace }) else { continue }
            guard !statement.isGarbled else {
                throw InvalidScenario(
                    file: file, line: index + 1, reason: "the line is not UTF-8: \(TextEncoding.remedy)")
            }
            do throws(InvalidLine) {
                try add(ScenarioLine(statement))
                try validate()
                while linesOfFaults.count < faults.count { linesOfFaults.append(index + 1) }
            } catch {
                throw InvalidScenario(file: file, line: index + 1, reason: error.reason)
            }
        }
        guard !fleets.isEmpty else {
            throw InvalidScenario(
                file: file, line: nil, reason: "the scenario has no nodes: add, for example, 'nodes 200 every=1s'")
        }
        // Nodes may be listed after the faults that hit them.
        for (fault, line) in zip(faults, linesOfFaults) {
            guard let unknown = unknownTarget(of: fault) else { continue }
            throw InvalidScenario(file: file, line: line, reason: "the scenario has no \(unknown)")
        }
        let count = Int64(saturating: heartbeats)
        guard count <= Self.maxHeartbeats else {
            throw InvalidScenario(
                file: file, line: nil,
                reason:
                    "the scenario has about \(count) heartbeats, more than the maximum of \(Self.maxHeartbeats): use "
                    + "fewer nodes, longer intervals, or less time")
        }
    }

    /// What a fault names, but the scenario does not have; nil if it has all.
    private func unknownTarget(of fault: Fault) -> String? {
        if let group = fault.group, !fleets.contains(where: { $0.group == group }) { return "group \(group)" }
        guard case .node(let name) = fault.share else { return nil }
        var first = 1  // numbers go on from one group to the next
        for fleet in fleets {
            let prefix = "\(fleet.group)/\(fleet.group)-"
            if name.hasPrefix(prefix), let number = Int(name.dropFirst(prefix.count)),
                (first..<first + fleet.count).contains(number)
            {
                return nil
            }
            first += fleet.count
        }
        return "node \(name)"
    }

    private mutating func add(_ line: ScenarioLine) throws(InvalidLine) {
        var line = line
        let word = try line.word("a statement")
        switch word {
        case "nodes": fleets.append(try Fleet(&line, start: nil))
        case "network": network = try Network(&line)
        case "learn": learning = try ScenarioLine.duration(line.word("a duration"), of: word, isZeroValid: true)
        case "run": time = try ScenarioLine.duration(line.word("a duration"), of: word)
        case "at": try addFault(&line, at: ScenarioLine.duration(line.word("a time"), of: word, isZeroValid: true))
        default:
            throw InvalidLine("unknown statement \"\(word)\": expected 'nodes', 'network', 'learn', 'run', or 'at'")
        }
        try line.finish()
    }

    private mutating func addFault(_ line: inout ScenarioLine, at start: Int64) throws(InvalidLine) {
        let word = try line.word("a fault")
        switch word {
        case "nodes": fleets.append(try Fleet(&line, start: start))
        case "network": networkChanges.append(NetworkChange(at: start, network: try Network(&line)))
        case "forge":
            let group = line.text("group")
            if let group { try checkName(group) }
            forgeries.append(
                Forgery(at: start, duration: try line.length(), rate: try line.rate("rate"), group: group))
        case "pause-detector":
            detectorFaults.append(DetectorFault(at: start, duration: try line.length(), kind: .pause))
        case "suspend-detector":
            detectorFaults.append(DetectorFault(at: start, duration: try line.length(), kind: .suspension))
        case "restart-detector":
            detectorFaults.append(DetectorFault(at: start, duration: try line.length(), kind: .restart))
        case "overload-detector":
            let rate = try line.rate("rate")
            detectorFaults.append(DetectorFault(at: start, duration: try line.length(), kind: .overload(rate)))
        case "lag-detector":
            let lag = try line.length("by")
            detectorFaults.append(DetectorFault(at: start, duration: try line.length(), kind: .lag(lag)))
        default: faults.append(try Fault(word, &line, at: start))
        }
    }

    /// How many heartbeats the nodes would send if all lived from the beginning to the end, with the forged ones.
    private var heartbeats: Double {
        let duration = Double(learning) + Double(time)
        return fleets.reduce(0) { $0 + Double($1.count) * duration / Double($1.interval) }
            + forgeries.reduce(0) { $0 + $1.rate * Double($1.duration) / 1e9 }
    }

    /// - Throws: If what was read so far is too large, or contradicts itself.
    private func validate() throws(InvalidLine) {
        let count = fleets.reduce(0) { $0 + $1.count }
        guard count <= Self.maxNodes else {
            throw InvalidLine("the scenario has \(count) nodes, more than the maximum of \(Self.maxNodes)")
        }
        var ended: Set<String> = []
        for fault in faults {
            guard case .node(let name) = fault.share, fault.kind.isFinal else { continue }
            guard ended.insert(name).inserted else {
                throw InvalidLine("\(name) dies or leaves more than once: a node can do so only once")
            }
        }
    }
}

extension Scenario.Fleet {
    fileprivate init(_ line: inout ScenarioLine, start: Int64?) throws(InvalidLine) {
        let text = try line.word("the number of nodes")
        guard let count = Int(text), (1...Scenario.maxNodes).contains(count) else {
            throw InvalidLine("the number of nodes must be from 1 to \(Scenario.maxNodes), found \"\(text)\"")
        }
        self.init()
        (self.count, self.start) = (count, start)
        group = line.text("group") ?? group
        try checkName(group)
        interval = try line.duration("every") ?? interval
        guard interval >= 1_000_000 else { throw InvalidLine("'every' must be at least 1ms") }
        announcesInterval = try line.choice("announced", or: Answer.yes) == .yes
        isProbed = try line.choice("probed", or: Answer.no) == .yes
        relay = line.text("relay") ?? (isProbed ? "prober" : nil)
        joinWithin = try line.duration("expect")
        if start != nil { apart = try line.spacing("apart") }
    }
}

private enum Answer: String, CaseIterable {
    case yes, no
}

private func checkName(_ group: String) throws(InvalidLine) {
    if let reason = NodeIdentity.invalidity(ofName: group) { throw InvalidLine("group \"\(group)\": \(reason)") }
}

extension Network {
    fileprivate init(_ line: inout ScenarioLine) throws(InvalidLine) {
        self.init()
        delay = try line.duration("delay", or: delay)
        jitter = try line.duration("jitter", or: jitter)
        recording = line.text("recording")
        guard recording == nil || jitter == 0 else {
            throw InvalidLine("jitter and recording cannot be combined: both say how delays vary")
        }
        loss = try line.share("loss")
        burst = try line.duration("burst", or: burst)
        duplicates = try line.share("duplicates")
        reordering = try line.share("reordering")
        batch = try line.duration("batch", or: batch)
        guard burst == 0 || burst >= 1_000_000 else { throw InvalidLine("'burst' must be at least 1ms") }
        guard burst == 0 || loss > 0 else { throw InvalidLine("'burst' needs 'loss': add, for example, loss=1%") }
    }
}

extension Fault {
    fileprivate init(_ word: String, _ line: inout ScenarioLine, at start: Int64) throws(InvalidLine) {
        let amount = line.wordIfPresent()
        switch word {
        case "crash": kind = .crash(replay: try line.duration("replay"))
        case "store": kind = .store(try line.length())
        case "power-loss": kind = .powerLoss
        case "freeze": kind = .freeze(try line.duration("for"))
        case "restart":
            kind = .restart(after: try line.duration("after", or: 0), try line.choice("clock", or: .newer))
        case "crash-loop":
            let (up, down) = (try line.duration("up") ?? 2_000_000_000, try line.duration("down") ?? 18_000_000_000)
            guard min(up, down) >= 100_000_000 else { throw InvalidLine("'up' and 'down' must each be at least 100ms") }
            kind = .crashLoop(up: up, down: down, try line.duration("for"))
        case "leave": kind = .leave(try line.duration("for"))
        case "fail": kind = .fail(try line.duration("for"))
        case "restart-prober": kind = .proberRestart(try line.length())
        case "pause":
            kind = .pause(try line.length(), endsWhenHeard: try line.choice("until-heard", or: Answer.no) == .yes)
        case "refuse": kind = .refusal(try line.length())
        case "disconnect": kind = .disconnect
        case "cut": kind = .cut(try line.length(), try line.choice("direction", or: .both))
        case "duplicate":
            let text = line.text("senders") ?? "2"
            guard let senders = Int(text), (2...4).contains(senders) else {
                throw InvalidLine("senders must be from 2 to 4, found \"\(text)\"")
            }
            kind = .duplicate(senders: senders)
        default:
            throw InvalidLine(
                "unknown fault \"\(word)\": expected crash, power-loss, freeze, restart, crash-loop, leave, fail, "
                    + "disconnect, store, cut, duplicate, refuse, pause, restart-prober, nodes, network, forge, "
                    + "pause-detector, suspend-detector, restart-detector, overload-detector, or lag-detector"
            )
        }
        at = start
        if let amount { share = try Share(amount) }
        group = line.text("group")
        apart = try line.spacing("apart")
    }
}

extension Fault.Share {
    fileprivate init(_ text: String) throws(InvalidLine) {
        if text == "all" {
            self = .all
        } else if text.contains("/") {
            self = .node(text)
        } else if let share = ScenarioLine.share(text) {
            self = .fraction(share)
        } else if let count = Int(text), count > 0 {
            self = .count(count)
        } else {
            throw InvalidLine("\"\(text)\" must be a number of nodes, a percentage, all, or a name such as web/web-3")
        }
    }
}

extension Fault.Kind {
    /// Whether no node can be hit by it twice.
    fileprivate var isFinal: Bool {
        switch self {
        case .crash, .powerLoss, .freeze(nil), .leave(nil), .fail(nil), .crashLoop: true
        case .freeze, .leave, .fail, .restart, .proberRestart, .pause, .refusal, .disconnect, .store, .cut, .duplicate:
            false
        }
    }
}

extension ScenarioLine {
    /// How long a fault lasts.
    fileprivate mutating func length(_ name: String = "for") throws(InvalidLine) -> Int64 {
        guard let length = try duration(name) else {
            throw InvalidLine("'\(name)' is missing: write, for example, \(name)=10s")
        }
        return length
    }
}
