extension Countdown {
    /// Derives what `StateLayout.carriers` does not say about the node's carrier.
    mutating func completeFormerCarrier() {
        // That layout shows a silent carrier only by the hold that it has caused.
        if outageOfCarrier > 0, wasHeld { ageOfCarrierSilence = .nanoseconds(outageOfCarrier) }
        declaredCarrier = carrier?.undistinguished
    }
}

extension Carrier {
    /// The inverse of `distinguished`. Nil for any other carrier.
    fileprivate var undistinguished: Carrier? {
        guard name.hasSuffix(" and others)"), let start = name.ranges(of: " (for ").last?.lowerBound else { return nil }
        return Carrier(kind, name: String(name[..<start]))
    }
}
