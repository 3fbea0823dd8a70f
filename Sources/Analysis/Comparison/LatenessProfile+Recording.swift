import PhiAccrual

extension LatenessProfile {
    /// Fits the profile of a recording. Each node is fitted separately and weighted by its heartbeats. In one common
    /// group the last heartbeats would weigh more, because group state decays.
    ///
    /// - Returns: Nil if no node has a second heartbeat.
    package init?(of trace: RecordedArrivals) {
        self.init(mixing: trace.arrivalsByNode.flatMap(Self.parts))
    }

    /// A profile for each stretch of a node's arrivals. A stretch ends where the model starts anew, and so forgets it.
    private static func parts(of arrivals: [Arrival]) -> [(profile: LatenessProfile, weight: Double)] {
        var parts: [(profile: LatenessProfile, weight: Double)] = []
        var model = AdaptiveModel(.init())
        var group = AdaptiveModel.makeGroupState()
        var heartbeats = 0.0
        model.begin(announcedInterval: 0)
        for arrival in arrivals {
            let groupBefore = group
            let samplesBefore = model.samples
            model.observe(arrival, in: &group)
            if model.samples < samplesBefore {
                if let profile = groupBefore.profile { parts.append((profile, heartbeats)) }
                group = AdaptiveModel.makeGroupState()
                heartbeats = 0
            }
            heartbeats += 1
        }
        if let profile = group.profile { parts.append((profile, heartbeats)) }
        return parts
    }
}
