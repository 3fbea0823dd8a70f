import PhiAccrual
import PhiEvents
import PhiRequests

extension Detection {
    /// What it says about itself after a turn. The feed puts that into its beacons, also if there is no further turn.
    struct View: Sendable {
        var at: Instant
        var listening = Listening.recovering
        /// Groups whose suspicions are held; nil stands for all nodes.
        var heldGroups: [String?] = []
        /// Groups with paused nodes that stay members only because many nodes fell silent at once.
        var heldPausedGroups: [String] = []
        var heldCarriers: [HeldCarrier] = []
        /// Nil before the first turn. Show it before the events are passed on, because an older list would undo their notices.
        var silentCarriers: [Carrier]?
        var sharedNames = SharedNames()
        /// Those that the chores have found.
        var issues: [HealthIssue] = []
        /// The same as in `UnwatchedNodes.Report`.
        var isFullSinceStart = true
    }
}

extension Detection.View {
    var holds: [String] { heldGroups.map { $0 ?? "all" } }

    /// A view that is too old says that the detector is stalled.
    func asOf(_ now: Instant) -> Detection.View {
        var view = self
        view.listening = SelfObservation.listening(reported: listening, ago: now - at)
        return view
    }

    /// For a beacon that may be late. If the whole process was stopped, the next turn has not come yet, but the detector is not
    /// stuck. The next beacon will show it if it is.
    func asOf(_ now: Instant, forBeaconDueAt due: Instant) -> Detection.View {
        var present = asOf(now)
        if present.listening == .stalled, asOf(due).listening != .stalled { present.listening = .recovering }
        return present
    }

    /// Adds what only the detector knows to a beacon of the event log.
    func completing(_ ofLog: Beacon, at now: Instant) -> Beacon {
        var beacon = ofLog
        beacon.listening = listening
        beacon.loopSecondsAgo = max(0, (now - at).nanoseconds.seconds)
        beacon.holds = holds
        beacon.silentCarriers = silentCarriers
        return beacon
    }

    /// The issues that can change in each turn, and so are worded only when someone asks.
    func issuesOfTurn(at now: Instant) -> [HealthIssue] {
        var issues: [HealthIssue] = []
        if listening == .overloaded {
            issues.add(.overload, "the detector is overloaded: it suspects no node until it has caught up")
        }
        if listening == .stalled {
            issues.add(.stalled, "the detector is stalled: it receives no heartbeats and suspects no node")
        }
        for held in heldCarriers {
            issues.add(.hold, "nothing arrives through the \(held.carrier): the suspicions of its nodes are held")
        }
        let explained = Set(heldCarriers.lazy.flatMap(\.groups))
        for group in heldGroups where !explained.contains(group ?? "all") {
            let nodes = group.map { "group \($0)" } ?? "all groups"
            issues.append(
                HealthIssue(.hold, about: group, "suspicions in \(nodes) are held: many nodes fell silent at once"))
        }
        for node in sharedNames.names(at: now) {
            let sentence = "several senders use the name \(node): one of them could die unnoticed, so give each its own"
            issues.append(HealthIssue(.sharedName, sentence, node: node))
        }
        return issues
    }
}
