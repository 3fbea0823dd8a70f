import PhiAccrual
import PhiEvents
import PhiStateStore

/// Finds what events change of the stored lives and pauses. Their published form lacks some of that.
struct EventChanges {
    /// The highest life of a forgotten node that is stored.
    private var formerLife: UInt32 = 0

    mutating func changes(after event: Event, at time: ServiceTime) -> [StoreChange] {
        switch event {
        case .transition(let transition) where transition.to == .forgotten:
            guard transition.life > formerLife else { return [] }
            formerLife = transition.life
            return [.formerLife(formerLife)]
        case .transition(let transition) where transition.from == .new && transition.life > 1:
            // It was started again before its name was known, or begins above a forgotten node.
            return [
                .life(
                    StoredLife(
                        key: NodeKey(of: transition.node), life: transition.life, restarts: 0,
                        incarnation: transition.incarnation))
            ]
        case .notice(let notice) where notice.code == .resumed: return [.resumption(notice.key)]
        case .notice(let notice):
            if let restart = notice.restart {
                return [
                    .life(
                        StoredLife(
                            key: notice.key, life: restart.life, restarts: restart.count,
                            incarnation: notice.incarnation))
                ]
            }
            guard notice.code == .paused, let node = notice.node, let pause = notice.pause else { return [] }
            return [.pause(StoredPause(pause, of: node, notice.key, at: time))]
        default: return []
        }
    }
}
