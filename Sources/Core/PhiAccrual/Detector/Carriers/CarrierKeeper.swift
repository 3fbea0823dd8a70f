/// Decides when a carrier has failed, and what follows when it is back.
enum CarrierKeeper {
    /// Finds out whether the carrier of a node whose time is up has failed.
    static func examineCarrier(of slot: Int, in nodes: inout NodeTable, clocks: SilenceClocks, at now: Instant) {
        guard let number = nodes.carriers.number(of: slot), nodes.carriers[number]?.failedAt == nil,
            let proof = nodes.carriers[number].flatMap({ nodes.silences(clocks).timeOfProof(slot, $0, at: now) })
        else { return }
        updateLastHeard(of: number, sufficient: proof, in: &nodes, clocks: clocks)
        guard let entry = nodes.silences(clocks).carrier(cuttingOff: slot, at: now) else { return }
        // Incidents know a carrier by its name, and two programs on one machine may fail apart.
        if nodes.carriers.isAmbiguous(entry.carrier) {
            let names = entry.members.compactMap { nodes.coldStates[Int($0)].identity }
            if let first = names.min(by: { $0.description < $1.description }) {
                nodes.carriers.rename(number, to: entry.carrier.distinguished(by: first))
            }
        }
        if nodes.silences(clocks).witnesses(against: entry, at: now).count >= Carrier.minWitnesses {
            nodes.carriers.noteFailure(of: number, at: now)
        }
    }

    /// For its jobs, the outage of a carrier is a downtime of the detector.
    fileprivate static func excuseRuns(
        behind number: CarrierTable.Number, by jobs: JobKeeper, in nodes: inout NodeTable,
        clocks: inout SilenceClocks, at now: Instant
    ) {
        guard let entry = nodes.carriers[number] else { return }
        for slot in entry.members.map(Int.init) where nodes.followsJob(slot) && !nodes[slot].state.isSuspectedAnywhere {
            jobs.endDowntime(slot, from: nodes.wallTime(of: entry.lastHeard), to: now, in: &nodes)
            clocks.jobChanged(slot, in: nodes, at: now)
            nodes.carriers.downtimesOfJobs &+= 1
        }
    }

    /// A new connection that brings back a node of a carrier that is down takes the place of that carrier, with all its nodes. Those
    /// that stay silent are then no longer cut off. An older connection is only a second way that some of the nodes have.
    fileprivate static func predecessor(of connection: CarrierConnection, shownBy slot: Int, in carriers: CarrierTable)
        -> CarrierTable.Number?
    {
        guard let former = carriers.entry(of: slot), former.isDown, former.connection != connection.id,
            connection.since >= former.lastHeard
        else { return nil }
        return carriers.number(of: slot)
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
            CarrierKeeper.excuseRuns(
                behind: number, by: JobKeeper(learner: learner), in: &nodes, clocks: &clocks, at: now)
            nodes.carriers.noteRepair(of: number)
            let outcome = holds.release(carrier: number, in: nodes.silences(clocks), at: now, into: &events)
            outcome.apply(to: &clocks, &learner, in: &nodes, at: now)
        }
        func noteActivity(ofConnection id: UInt64) {
            guard let number = nodes.carriers.number(ofConnection: id) else { return }
            if nodes.carriers[number]?.isDown == true { endOutage(of: number) }
            nodes.carriers.noteHeard(number, at: now)
        }
        switch self {
        case .carried(let keys, let connection):
            for slot in keys.compactMap({ nodes.slot(of: $0) }) {
                var moving = [slot]
                if let former = CarrierKeeper.predecessor(of: connection, shownBy: slot, in: nodes.carriers) {
                    endOutage(of: former)
                    moving = nodes.carriers[former]?.members.map(Int.init) ?? moving
                }
                for slot in moving { nodes.carriers.add(slot, to: connection, at: now) }
            }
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

extension Inspector {
    /// The carriers whose nodes are held at present. Their groups are among the detector's `heldGroups`.
    package var heldCarriers: [HeldCarrier] { holds.active.compactMap(\.carrier) }
    /// Rises whenever the outage of a carrier may have excused a run.
    package var downtimesOfJobs: UInt64 { nodes.carriers.downtimesOfJobs }
}
