import PhiAccrual

/// The changes that a lost state store has not persisted. Of all changes of one thing, it keeps only the last.
package struct MissedChanges: Sendable {
    private enum Subject: Hashable {
        case tuning(level: String, PolicyScope)
        case pause(NodeKey)
        case selectionPause(Int64)
        case forgetting(NodeKey)
        case facts(NodeKey)
        case life(NodeKey)
        case formerLife
    }
    private var last: [Subject: (number: Int, change: StoreChange)] = [:]
    private var count = 0

    /// Beyond this number, only facts of nodes and changes by operators are added. Nodes that are forgotten meanwhile then return at the next start.
    static let capacity = 300_000

    package init() {}

    /// In the order in which they were made.
    package var changes: [StoreChange] { last.values.sorted { $0.number < $1.number }.map(\.change) }

    package mutating func add(_ change: StoreChange) {
        let subject = Self.subject(of: change)
        var change = change
        if let key = change.forgottenNode { last[.facts(key)] = nil }
        if case .node(let news) = change {
            if case .node(var facts)? = last[subject]?.change {
                facts.apply(news)
                change = .node(facts)
            }
        } else if last.count >= Self.capacity, !change.isOperatorChange, last[subject] == nil {
            return
        }
        if case .formerLife(let life) = change, case .formerLife(let known)? = last[subject]?.change, known >= life {
            return
        }
        count += 1
        last[subject] = (count, change)
    }

    private static func subject(of change: StoreChange) -> Subject {
        switch change {
        case .tuning(let level, let scope, _): .tuning(level: level, scope)
        case .pause(let pause): .pause(pause.key)
        case .resumption(let key): .pause(key)
        case .selectionPause(let pause): .selectionPause(pause.id)
        case .selectionPauseEnd(let id): .selectionPause(id)
        case .forgetting(let key), .requestedForgetting(let key): .forgetting(key)
        case .node(let facts): .facts(facts.key)
        case .life(let life): .life(life.key)
        case .formerLife: .formerLife
        }
    }
}
