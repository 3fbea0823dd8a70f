/// Decides when a carrier is silent, and when it is heard again. No other part of Phi has a rule about that.
///
/// A carrier is *silent* once two of its nodes have fallen silent with it. It is *heard* as soon as anything arrives through its
/// connection, or through a new connection that takes its place. Each of the two changes is an event.
enum CarrierKeeper {
    /// Finds out whether the carrier of a node whose time is up has fallen silent.
    static func examineCarrier(
        of slot: Int, in nodes: inout NodeTable, clocks: SilenceClocks, at now: Instant, into events: inout [Event]
    ) {
        guard let number = nodes.carriers.number(of: slot), nodes.carriers[number]?.isSilent == false,
            let proof = nodes.carriers[number].flatMap({ nodes.silences(clocks).timeOfProof(slot, $0, at: now) })
        else { return }
        updateLastHeard(of: number, sufficient: proof, in: &nodes, clocks: clocks)
        guard let entry = nodes.silences(clocks).carrier(cuttingOff: slot, at: now) else { return }
        // Subscribers know a carrier by its name, and two programs on one machine may fail apart.
        if nodes.carriers.isAmbiguous(number) {
            let names = entry.members.compactMap { nodes.coldStates[Int($0)].identity }
            if let first = names.min(by: { $0.description < $1.description }) {
                nodes.carriers.rename(number, to: entry.carrier.distinguished(by: first))
            }
        }
        guard nodes.carriers.hasRoomForSilence, nodes.silences(clocks).showsSilence(of: entry, at: now) else { return }
        // A machine can restart sooner than its nodes time out, and without closing its connection.
        if let successor = nodes.carriers.successor(of: number) { return nodes.carriers.replace(number, by: successor) }
        nodes.carriers.noteSilence(of: number, at: now)
        if let silent = nodes.carriers[number] { events.append(silent.event(isSilent: true, at: now)) }
    }

    /// For its jobs, the outage of a carrier is a downtime of the detector.
    fileprivate static func excuseRuns(
        behind entry: CarrierTable.Entry, by jobs: JobKeeper, in nodes: inout NodeTable,
        clocks: inout SilenceClocks, at now: Instant
    ) {
        guard nodes.carriesHeartbeats(entry) else { return }
        for slot in entry.members.map(Int.init) where nodes.followsJob(slot) && !nodes[slot].state.isSuspectedAnywhere {
            jobs.endDowntime(slot, from: nodes.wallTime(of: entry.lastHeard), to: now, in: &nodes)
            clocks.jobChanged(slot, in: nodes, at: now)
            nodes.carriers.downtimesOfJobs &+= 1
        }
    }

    /// Whether a connection is new, and so are all its nodes.
    fileprivate static func isNewcomer(
        _ connection: CarrierConnection, carrying slots: [Int], in carriers: CarrierTable
    )
        -> Bool
    {
        carriers.number(ofConnection: connection.id) == nil && slots.allSatisfy { carriers.number(of: $0) == nil }
    }

    /// The carriers that are down, and whose place a new connection takes, with all their nodes.
    ///
    /// The nodes that the connection brings back show which carriers those are. If its nodes have new names, the name of the carrier
    /// shows it. A connection that is older than an outage replaces nothing: it is only a second way that some of the nodes have.
    fileprivate static func predecessors(
        of connection: CarrierConnection, carrying slots: [Int], in carriers: CarrierTable
    ) -> [CarrierTable.Number] {
        func isReplaced(_ number: CarrierTable.Number) -> Bool {
            guard let former = carriers[number] else { return false }
            return former.isDown && former.connection != connection.id && connection.since >= former.lastHeard
        }
        guard isNewcomer(connection, carrying: slots, in: carriers) else {
            return Set(slots.compactMap(carriers.number(of:))).filter(isReplaced).sorted()
        }
        let namesakes = carriers.numbers(declaredAs: connection.carrier).filter(isReplaced).sorted()
        let latest = namesakes.max { carriers[$0]?.lastHeard ?? .earliest < carriers[$1]?.lastHeard ?? .earliest }
        return latest.map { [$0] } ?? []
    }

    /// The nodes of a carrier that is down can only have been heard by another way.
    fileprivate static func updateLastHeard(
        of number: CarrierTable.Number, sufficient: Instant, in nodes: inout NodeTable, clocks: SilenceClocks
    ) {
        let last = nodes.carriers[number].flatMap { entry in
            entry.isDown ? nil : nodes.silences(clocks).lastHeard(entry, sufficient: sufficient)
        }
        if let last { nodes.carriers.noteHeard(number, at: last) }
    }
}

extension CarrierReport {
    func apply(
        to holds: inout HoldCoordinator, _ learner: inout Learner, in nodes: inout NodeTable,
        clocks: inout SilenceClocks, at now: Instant, into events: inout [Event]
    ) {
        func endOutage(of number: CarrierTable.Number) {
            guard let entry = nodes.carriers[number], entry.isDown else { return }
            if entry.isSilent { events.append(entry.event(isSilent: false, at: now)) }
            CarrierKeeper.excuseRuns(
                behind: entry, by: JobKeeper(learner: learner), in: &nodes, clocks: &clocks, at: now)
            nodes.carriers.endSilence(of: number)
            let outcome = holds.release(carrier: number, in: nodes.silences(clocks), at: now, into: &events)
            outcome.apply(to: &clocks, &learner, in: &nodes, at: now)
        }
        func noteActivity(ofConnection id: UInt64) {
            guard let number = nodes.carriers.number(ofConnection: id) else { return }
            endOutage(of: number)
            nodes.carriers.noteHeard(number, at: now)
        }
        switch self {
        case .carried(let keys, let connection):
            let slots = keys.compactMap { nodes.slot(of: $0) }
            let isNewcomer = CarrierKeeper.isNewcomer(connection, carrying: slots, in: nodes.carriers)
            let predecessors = CarrierKeeper.predecessors(of: connection, carrying: slots, in: nodes.carriers)
            for former in predecessors {
                endOutage(of: former)
                let members = nodes.carriers[former]?.members ?? []
                for slot in members { nodes.carriers.add(Int(slot), to: connection, at: now) }
            }
            for slot in slots { nodes.carriers.add(slot, to: connection, at: now) }
            if isNewcomer, predecessors.isEmpty { nodes.carriers.noteNew(connection) }
            noteActivity(ofConnection: connection.id)
        case .direct(let keys): for slot in keys.compactMap({ nodes.slot(of: $0) }) { nodes.carriers.remove(slot) }
        case .active(let id): noteActivity(ofConnection: id)
        case .closed(let id):
            guard let number = nodes.carriers.number(ofConnection: id) else { return }
            CarrierKeeper.updateLastHeard(of: number, sufficient: .never, in: &nodes, clocks: clocks)
            nodes.carriers.noteClosing(of: number)
        }
    }
}

extension CarrierTable.Entry {
    fileprivate func event(isSilent: Bool, at now: Instant) -> Event {
        .carrier(
            CarrierChange(carrier: carrier, isSilent: isSilent, at: now, lastHeard: lastHeard, nodes: members.count))
    }
}

extension Inspector {
    /// The carriers whose nodes are held at present. Their groups are among the detector's `heldGroups`.
    package var heldCarriers: [HeldCarrier] { holds.active.compactMap(\.carrier) }
    /// The `id` of a carrier's connection; nil if that has closed.
    package func connection(of carrier: Carrier) -> UInt64? { nodes.carriers.entry(named: carrier)?.connection }
    /// Rises whenever the outage of a carrier may have excused a run.
    package var downtimesOfJobs: UInt64 { nodes.carriers.downtimesOfJobs }
}
