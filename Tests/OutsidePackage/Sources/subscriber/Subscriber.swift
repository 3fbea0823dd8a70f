import PhiClient

/// Prints each verdict at the level `suspect`, and keeps track of the suspected nodes, until a node has left.
@main struct Subscriber {
    static func main() async throws {
        var suspected: Set<String> = []
        for try await event in PhiEvents(level: "suspect") {
            switch event {
            case .transition(let change):
                print(change.node, change.to)
                if change.to == .suspected { suspected.insert(change.node) } else { suspected.remove(change.node) }
                if change.to == .left { return }
            case .gap: suspected = []  // the last event of each node follows
            case .silent: print("no detector answers; suspected so far:", suspected)
            case .live, .listening, .notice: break
            }
        }
    }
}
