import PhiAccrual
import PhiAlertTiming
import PhiBinaryCoding

/// The recent absences of all that may be in a loop. Without them, each restart of the observer would excuse four more.
struct SavedLoops {
    fileprivate struct Entry {
        enum Kind: UInt8 { case node, group, allGroups, carrier }

        var kind: Kind
        var name: String
        var state = HoldLoops.State.steady
        var absences: [(start: Timestamp, end: Timestamp)]
        /// The start of a hold that lasts. A node has its suspicion instead.
        var awaySince: Timestamp?

        /// Nil for a node.
        var source: HoldLoops.Source? {
            switch kind {
            case .node: nil
            case .group: .group(name)
            case .allGroups: .group(nil)
            case .carrier: .carrier(name)
            }
        }
    }

    /// Of more nodes, those with the most absences are kept.
    private static let maxNodes = 1000

    fileprivate var entries: [Entry] = []

    var isEmpty: Bool { entries.isEmpty }
}

extension SavedLoops {
    init(of fleet: Fleet, _ holds: HoldLoops, at moment: Moment) {
        func times(_ absences: RecentAbsences) -> [(start: Timestamp, end: Timestamp)] {
            absences.ended.map { (moment.time(of: $0.lowerBound), moment.time(of: $0.upperBound)) }
        }
        let nodes = fleet.alerts.debts.filter { slot, debt in
            !debt.absences.isOver(at: fleet.stops.starts[slot] ?? fleet[clock: slot]?.awaySince ?? moment.now)
        }
        let ranked = nodes.sorted { ($1.value.absences.ended.count, $0.key) < ($0.value.absences.ended.count, $1.key) }
        entries = ranked.prefix(Self.maxNodes).map { slot, debt in
            Entry(kind: .node, name: fleet[slot].identity.description, absences: times(debt.absences))
        }
        for (source, loop) in holds.loops where !loop.absences.ended.isEmpty || loop.awaySince != nil {
            let kind: Entry.Kind =
                switch source {
                case .group(nil): .allGroups
                case .group: .group
                case .carrier: .carrier
                }
            var entry = Entry(kind: kind, name: source.name ?? "", state: loop.state, absences: times(loop.absences))
            entry.awaySince = loop.awaySince.map(moment.time(of:))
            entries.append(entry)
        }
        entries.sort { ($0.kind.rawValue, $0.name) < ($1.kind.rawValue, $1.name) }
    }

    /// Call it before the nodes of open incidents are restored.
    func restore(into fleet: inout Fleet, _ holds: inout HoldLoops, wait: Duration, at moment: Moment) {
        let now = moment.now
        for entry in entries {
            var absences = RecentAbsences()
            for (start, end) in entry.absences {
                absences.add(from: min(now, moment.instant(of: start)), to: min(now, moment.instant(of: end)))
            }
            if let source = entry.source {
                let loop = HoldLoops.Loop(absences, entry.state, at: now)
                let start = entry.awaySince.map { min(now, moment.instant(of: $0)) }
                holds.restore(loop, of: source, awaySince: start, wait: wait, at: now)
            } else if let node = try? NodeIdentity(writtenAs: entry.name) {
                let slot = fleet.slot(for: node)
                fleet.alerts.adopt(absences, for: slot)
                fleet.flapping[slot] = Flapping(absences, at: now)
            }
        }
    }
}

extension SavedLoops: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        writer.write(UInt32(clamping: entries.count))
        for entry in entries {
            writer.write(entry.kind.rawValue)
            writer.write(entry.name)
            writer.write(entry.state.rawValue)
            writer.write(UInt32(clamping: entry.absences.count))
            for (start, end) in entry.absences {
                writer.write(start.unixNanoseconds)
                writer.write(end.unixNanoseconds)
            }
            writer.write(entry.awaySince?.unixNanoseconds)
        }
    }

    init(from reader: inout BinaryReader) throws(CorruptData) {
        for _ in 0..<(try reader.count(ofBytes: 10)) {
            let kind = Entry.Kind(rawValue: try reader.integer())
            let name = try reader.text()
            guard let kind, let state = HoldLoops.State(rawValue: try reader.integer()) else {
                throw CorruptData("a loop in it has an unknown kind or state")
            }
            var entry = Entry(kind: kind, name: name, state: state, absences: [])
            for _ in 0..<(try reader.count(ofBytes: 16)) {
                let start = Timestamp(unixNanoseconds: try reader.integer())
                entry.absences.append((start, Timestamp(unixNanoseconds: try reader.integer())))
            }
            entry.awaySince = try reader.optionalTimestamp()
            entries.append(entry)
        }
    }
}
