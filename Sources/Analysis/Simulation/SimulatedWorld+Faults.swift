import PhiAccrual
import PhiEvaluation

// What the faults of a scenario do to nodes.

extension SimulatedWorld {
    mutating func begin(_ index: Int, at now: Int64) {
        let fault = scenario.faults[index]
        let running = nodes.indices.lazy.map(Int32.init).filter { [nodes, processes] node in
            nodes[Int(node)].process.map {
                processes[Int($0)].isRunning && processes[Int($0)].frozenUntil <= now
            } ?? false
        }
        for (place, node) in draw(fault, from: Array(running)).enumerated() {
            schedule(.hit(node: node, fault: index), at: now + Int64(place) * fault.apart)
        }
    }

    /// Draws the nodes that a fault hits.
    mutating func draw(_ fault: Fault, from candidates: [Int32]) -> [Int32] {
        let members = candidates.filter { fault.group == nil || identities[Int($0)].group == fault.group }
        switch fault.share {
        case .node(let name): return members.filter { identities[Int($0)].description == name }
        case .all: return members
        case .count(let count): return Array(members.shuffled(using: &random).prefix(count))
        case .fraction(let share):
            let count = Int((share * Double(members.count)).rounded())
            return Array(members.shuffled(using: &random).prefix(count))
        }
    }

    mutating func hit(_ node: Int32, _ index: Int, at now: Int64) {
        guard let process = nodes[Int(node)].process, processes[Int(process)].isRunning,
            processes[Int(process)].frozenUntil < .max
        else { return }
        let connection = Int(processes[Int(process)].connection)
        if scenario.faults[index].kind.stopsNode {
            for other in nodes[Int(node)].others { processes[Int(other)].isRunning = false }
            nodes[Int(node)].others = []
        }
        switch scenario.faults[index].kind {
        case .crash(let time):
            kill(process, at: now)
            if let time { replay(process, killedAt: now, from: now + time) }
        case .store(let time):
            connections[connection].storage = now..<now.addingSaturated(time)
            truth.cut(Int(node), in: now..<now.addingSaturated(time))
        case .powerLoss:
            processes[Int(process)].isRunning = false
            if !connections[connection].isShared { connections[connection].losePower(at: now) }
            truth.end(Int(node), at: now, isDeath: true)
        case .freeze(let time):
            processes[Int(process)].frozenUntil = time.map { now.addingSaturated($0) } ?? .max
            if time == nil { truth.end(Int(node), at: now, isDeath: true) }
        case .restart(let time, let clock):
            kill(process, at: now)
            restart(node, after: time, clock, at: now, fault: nil)
        case .crashLoop(_, let down, _):
            kill(process, at: now)
            restart(node, after: down, .newer, at: now, fault: index)
        case .leave(let time):
            transmitLast(process, .leaving, at: now)
            (processes[Int(process)].isRunning, processes[Int(process)].isProbed) = (false, false)
            truth.end(Int(node), at: now, isDeath: time == nil && isExpected(node))
            if let time { restart(node, after: time, .newer, at: now, fault: nil) }
        case .fail(let time):
            transmitLast(process, .failed, at: now)
            kill(process, at: now)
            if let time { restart(node, after: time, .newer, at: now, fault: nil) }
        case .proberRestart(let time):
            guard processes[Int(process)].isProbed, nodes[Int(node)].proberStart ?? .min <= now else { return }
            transmitLast(process, .leaving, at: now)
            nodes[Int(node)].proberStart = now.addingSaturated(time)
            truth.cut(Int(node), in: now..<now.addingSaturated(time))
        case .refusal(let time):
            nodes[Int(node)].refusedUntil = now.addingSaturated(time)
            truth.cut(Int(node), in: now..<now.addingSaturated(time))
        case .disconnect:
            scheduleClosing(of: connection, at: now)
            connections[connection].reopen(at: now, network: network, random: &random)
        case .cut, .pause: break  // a cut is known from the beginning, and a pause is a request to the detector
        case .duplicate(let senders):
            for number in 1..<senders {
                let incarnation = Self.incarnation(at: now + Int64(number) * 500_000_000)
                nodes[Int(node)].others.append(
                    addProcess(of: node, at: now + Int64(number) * 1_000_000, incarnation: incarnation))
            }
        }
    }

    private mutating func restart(_ node: Int32, after time: Int64, _ clock: Fault.Clock, at now: Int64, fault: Int?) {
        let last = nodes[Int(node)].process.map { processes[Int($0)].incarnation } ?? 0
        let incarnation =
            switch clock {
            case .newer: max(Self.incarnation(at: now + time), last + 1)
            case .equal: last
            case .older: last - min(last, 3600)
            case .year1970: UInt32(clamping: now / 1_000_000_000)
            case .year2098: 4_040_000_000 + UInt32(clamping: now / 1_000_000_000)
            }
        schedule(.restart(node: node, incarnation: incarnation, fault: fault), at: now + time)
    }

    /// Number of heartbeats that are sent again.
    private static let replayed: Int64 = 60

    private mutating func replay(_ index: Int32, killedAt end: Int64, from start: Int64) {
        let process = processes[Int(index)]
        // What never arrived would be new.
        let last = min((end - process.start) / process.interval, process.delivered + 1)
        for number in 0..<min(Self.replayed, last) {
            let slot = max(0, last - Self.replayed) + number
            let sent = process.start + slot * process.interval
            schedule(
                .deliver(
                    process: index, sequence: UInt32(truncatingIfNeeded: slot), sent: sent, report: .alive),
                at: start + number * process.interval)
        }
    }

    private mutating func kill(_ process: Int32, at now: Int64) {
        processes[Int(process)].isRunning = false
        truth.end(Int(processes[Int(process)].node), at: now, isDeath: true)
        let connection = Int(processes[Int(process)].connection)
        if !connections[connection].isShared { scheduleClosing(of: connection, at: now) }
    }

    /// The end of a stream follows what was sent before it.
    private mutating func scheduleClosing(of connection: Int, at now: Int64) {
        guard let arrival = connections[connection].arrival(of: now, network: network, random: &random) else {
            return
        }
        schedule(.close(connection: Int32(connection)), at: arrival)
    }

    func closing(of connection: Int) -> Delivery.Content {
        let keys = connections[connection].processes.map { key(of: processes[Int($0)].node) }
        return .closing(
            ClosedConnection(nodes: keys, isShared: connections[connection].isShared, peer: UInt64(connection)))
    }

    mutating func forge(_ index: Int, at now: Int64) -> Delivery.Content? {
        let forgery = scenario.forgeries[index]
        let next = now + max(1, Int64(1e9 / forgery.rate))
        if next < scenario.learning + forgery.at + forgery.duration { schedule(.forge(index), at: next) }
        var (key, node) = (NodeKey(rawValue: random.next()), Int32?.none)
        if let group = forgery.group, let identity = try? NodeIdentity(group: group, name: "forged-\(identities.count)")
        {
            let number = Int32(identities.count)
            identities.append(identity)
            (key, node) = (self.key(of: number), number)
        }
        return .heartbeat(
            Heartbeat(key: key, incarnation: Self.incarnation(at: now), sequence: 0, sent: now), node: node)
    }
}

extension Fault.Kind {
    /// Whether no process of the node sends after it, at least for a while.
    fileprivate var stopsNode: Bool {
        switch self {
        case .crash, .powerLoss, .freeze, .restart, .crashLoop, .leave, .fail: true
        case .proberRestart, .pause, .refusal, .disconnect, .store, .cut, .duplicate: false
        }
    }
}
