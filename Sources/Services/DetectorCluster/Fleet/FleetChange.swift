import PhiAccrual
import PhiDetectorService
import PhiEvents

/// What a `FleetTable` tells the incidents and the history. They learn labels and pauses in no other way.
enum FleetChange: Sendable {
    /// A shown verdict has changed, or a notice belongs to one.
    case event(EventMessage)
    /// The cluster's state repeats a shown verdict. The node may have restarted meanwhile.
    case confirmation(EventMessage)
    /// The pause of a suspected node has begun, changed, or ended.
    case pause(NodeNotice)
    /// The suspicions of a job that were over before they could be shown, each with its end.
    case pastSuspicions([(begin: TransitionMessage, end: TransitionMessage)])
}

extension [FleetChange] {
    /// Whether the last labels and the last pause that these changes give each shown node are those of its row.
    func agree(with rows: FleetRows) -> Bool {
        var labels: [NodeIdentity: [String: String]] = [:]
        var isPaused: [NodeIdentity: Bool] = [:]
        for change in self {
            switch change {
            case .event(let event), .confirmation(let event):
                guard let node = event.node else { continue }
                if let stated = event.kind == .transition ? event.labels : PresentLife(event)?.labels {
                    labels[node] = stated
                }
                if case .transition(let transition) = event, transition.to == .forgotten { isPaused[node] = nil }
            case .pause(let notice): isPaused[notice.node] = notice.change != .resumed
            case .pastSuspicions: break
            }
        }
        return labels.allSatisfy { rows[$0]?.isShown != true || rows[$0]?.labels == $1 }
            && isPaused.allSatisfy { (rows[$0]?.pausedUntil != nil) == $1 }
    }
}
