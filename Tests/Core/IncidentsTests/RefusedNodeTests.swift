import PhiAccrual
import PhiIncidents
import Testing

struct `Nodes whose refusal has an incident` {
    private let nodes = ["web/web-1", "web/web-2"]

    /// They are suspected at 100 s, and let in again at 1000 s.
    private func watch() -> Watch {
        var watch = Watch(unlabelled("web", 3))
        watch.set(nodes, .suspected, at: 100) { $0.threshold.seconds = 120 }
        watch.apply(.refusedNodes(Set(nodes.map(identity))))
        watch.run(to: 1000)
        watch.apply(.refusedNodes([]))
        return watch
    }

    @Test func `get no alerts of their own, also while they come back`() {
        var watch = watch()
        watch.set(nodes, .trusted, at: 1100)
        watch.run(to: 2000)
        #expect(watch.lines == [])
    }

    @Test func `alert if they stay silent for a timeout after the repair`() {
        var watch = watch()
        watch.run(to: 2000)
        #expect(watch.messages.map(\.at) == [1130, 1130])
    }

    @Test func `do not hide the death of another node`() {
        var watch = Watch(unlabelled("web", 3))
        watch.apply(.refusedNodes(Set(nodes.map(identity))))
        watch.set(nodes + ["web/web-3"], .suspected, at: 100)
        watch.run(to: 200)
        #expect(watch.opened.contains { $0.nodes.contains("web/web-3") })
    }
}
