import PhiAccrual

extension LatenessProfile {
    /// Fits the profile of a recording. Each node is fitted separately and weighted by its heartbeats. In one common
    /// group the last heartbeats would weigh more, because group state decays.
    ///
    /// - Returns: Nil if no node has a second heartbeat.
    package init?(of trace: RecordedArrivals) {
        let parts = trace.arrivalsByNode.compactMap { arrivals -> (profile: LatenessProfile, weight: Double)? in
            var model = AdaptiveModel(.init())
            var group = AdaptiveModel.makeGroupState()
            model.begin(announcedInterval: 0)
            for arrival in arrivals { model.observe(arrival, in: &group) }
            return group.profile.map { ($0, Double(arrivals.count)) }
        }
        self.init(mixing: parts)
    }
}
