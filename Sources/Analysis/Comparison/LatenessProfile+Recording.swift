import PhiAccrual

extension LatenessProfile {
    /// Fits the profile of a recording, in which each node weighs as much as it has heartbeats.
    package init?(of trace: RecordedArrivals) { self.init(arrivalsByNode: trace.arrivalsByNode) }
}
