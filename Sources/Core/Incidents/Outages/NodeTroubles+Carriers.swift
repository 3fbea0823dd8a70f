import PhiAccrual

// Incidents have no rule about whether a carrier is silent. They follow the detector's notices, and its list corrects a missed one.

extension NodeTroubles {
    mutating func note(_ carrier: Carrier, isSilent: Bool, at now: Instant) {
        guard let slots = fleet.set(carrier, isSilent: isSilent) else { return }
        for slot in slots {
            let timeout = Duration.nanoseconds(fleet[slot].timeout)
            if !isSilent { fleet[clock: slot]?.noteRepair(at: now, timeout: timeout) }
            setTimer(of: slot, at: now)
        }
        let cause = Outage.Cause.domain(.carrier(carrier))
        if outages.table.outages[cause] != nil { outages.table.changed.insert(cause) }
    }

    mutating func replaceSilentCarriers(by all: [Carrier], at now: Instant) {
        for carrier in Set(fleet.allSilentCarriers).subtracting(all).sorted() {
            note(carrier, isSilent: false, at: now)
        }
        for carrier in all { note(carrier, isSilent: true, at: now) }
    }
}
