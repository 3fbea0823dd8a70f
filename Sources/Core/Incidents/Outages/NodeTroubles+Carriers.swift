import PhiAccrual

// Incidents have no rule about whether a carrier is silent. They follow the detector's notices, and its list corrects a missed one.

extension NodeTroubles {
    mutating func note(_ carrier: Carrier, isSilent: Bool) {
        let cause = Outage.Cause.domain(.carrier(carrier))
        guard fleet.set(carrier, isSilent: isSilent), outages.table.outages[cause] != nil else { return }
        outages.table.changed.insert(cause)
    }

    mutating func replaceSilentCarriers(by all: [Carrier]) {
        for carrier in Set(fleet.allSilentCarriers).subtracting(all).sorted() { note(carrier, isSilent: false) }
        for carrier in all { note(carrier, isSilent: true) }
    }
}
