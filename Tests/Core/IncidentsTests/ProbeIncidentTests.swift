import PhiAccrual
import PhiIncidents
import Testing

struct `The alert of a probed node` {
    private let node = "web/web-1"

    /// The node is suspected at 100 s, so its alerts are due at 110 s.
    private func watch() -> Watch {
        var watch = Watch(unlabelled("web", 1)) { $0.minTrusted["web"] = 1 }
        watch.set([node], .suspected, at: 100, cause: "failure-reported") {
            $0.target = "http://h:80/"
            $0.failure = "status 503 (probe of http://h:80/)"
        }
        return watch
    }

    @Test func `does not come if the next probe succeeds, nor does that of its group`() {
        var watch = watch()
        watch.set([node], .trusted, at: 110.01)
        watch.run(to: 200)
        #expect(watch.lines == [])
    }

    @Test func `comes with the first failure after it is due, and has that error`() {
        var watch = watch()
        for (seconds, error) in [(105.0, "status 502"), (113, "connection refused")] {
            watch.notice("probe-failed", about: node, at: seconds) { $0.reason = error }
        }
        watch.run(to: 200)
        #expect(watch.messages.map(\.at) == [113, 113])
        #expect(watch.incident(of: node)?.summary == "web/web-1 is down: connection refused")
    }

    @Test func `waits for at most 12 s`() {
        var watch = watch()
        watch.run(to: 200)
        #expect(watch.messages.map(\.at) == [122, 122])
    }
}
