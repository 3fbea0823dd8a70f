import PhiEvents

/// Says for an open incident which receivers have been told of it. It shows their ledgers at one moment.
struct ReceiptBook {
    private struct Page {
        let name: String
        let selection: Selection
        /// Detectors of a cluster can have different ids for an incident, but not different topics.
        let states: [Alert.Topic: Incident.Receipt.State]
    }
    private var pages: [Page] = []

    var isEmpty: Bool { pages.isEmpty }

    /// - Parameter ofSender: The records of the detector that sends in place of this one.
    mutating func add(_ outbox: Outbox, ofSender: [AlertRecord], failsAtSender: Bool) {
        let inherited = ofSender.filter { $0.end == nil }.map { (record: $0, hasFailed: failsAtSender && $0.isPending) }
        // Nothing is due for the paused part of an incident.
        let records = (outbox.ledger.openRecords(isAway: outbox.isAway) + inherited).filter {
            $0.record.wasSent || $0.record.isPending
        }
        let states = records.map { record, hasFailed in
            let isDelivered = record.acknowledged != nil && !record.isPending
            let state: Incident.Receipt.State = isDelivered ? .delivered : hasFailed ? .failing : .waiting
            return (Alert.Topic(record.incident), state)
        }
        // A receiver may have one alert for each group of an incident. The worst of their states counts.
        let worst = Dictionary(states) { one, other in
            if one == .failing || other == .failing { return .failing }
            return one == .waiting || other == .waiting ? .waiting : .delivered
        }
        pages.append(Page(name: outbox.receiver.name, selection: outbox.ledger.selection, states: worst))
    }

    func receipts(of open: OpenIncident) -> Receipts {
        let topic = Alert.Topic(open.state.incident)
        return Receipts(
            pages.compactMap { page in
                let state = page.states[topic] ?? (page.selection.concerns(open) ? .waiting : nil)
                return state.map { Incident.Receipt(name: page.name, state: $0) }
            })
    }

    /// The first nodes of which no one is told, although a receiver gets other nodes of their incident.
    func unselectedNodes(of open: OpenIncident) -> [String] {
        let members = open.state.members
        let unselected = pages.reduce(members) { $1.selection.unselected($0) }
        guard unselected.count < members.count else { return [] }
        return unselected.prefix(Incident.maxNamedNodes).map(\.identity.description)
    }
}
