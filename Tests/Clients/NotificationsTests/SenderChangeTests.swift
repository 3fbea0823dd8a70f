import PhiAccrual
import PhiEvents
import Testing

@testable import PhiNotifications

@Suite struct `The new sender of a cluster` {
    private func sender(of incident: Incident, inheriting shared: [UInt8]) -> Bench {
        var bench = Bench([])
        bench.reconciler = Reconciler(
            [Receiver(.pagerduty, "http://receiver.invalid")], isInCluster: true, seed: 1, at: bench.now)
        bench.reconciler.origin = Bench.origin
        bench.reconciler.synchronize(open: [], at: bench.now, time: bench.time)
        bench.update(incident)
        bench.reconciler.assume(.sender, inheritance: shared, at: bench.now, time: bench.time)
        bench.run(for: .seconds(100))
        return bench
    }

    @Test func `does not page again for an outage that has grown, although it has another id for it`() throws {
        let first = Incident.down("first", node: "a")
        var detectors = [SendingRole.sender, .standby].map { role in
            var bench = Bench([])
            bench.reconciler = Reconciler(
                [Receiver(.pagerduty, "http://receiver.invalid")], isInCluster: true, seed: 1, at: bench.now)
            bench.reconciler.origin = Bench.origin
            bench.reconciler.synchronize(open: [], at: bench.now, time: bench.time)
            bench.reconciler.assume(role, inheritance: [], at: bench.now, time: bench.time)
            bench.update(first)
            bench.run(for: .seconds(100))
            bench.update(.down("grown at \(role)", node: "a"), first.closed(.merged))
            bench.run(for: .seconds(20))
            return bench
        }
        let time = detectors[0].time
        let shared = try WireJSON.encode(detectors[0].reconciler.shared(at: time))
        var new = detectors[1]
        new.reconciler.assume(.sender, inheritance: shared, at: new.now, time: time)
        new.run(for: .seconds(100))
        #expect(new.messages == [])
    }

    @Test func `ends an alert under its key, although it has another subject for the incident`() throws {
        let incident = Incident.down("a").changed { $0.node = nil }
        var former = sender(of: incident.changed { $0.subject = "relay-1" }, inheriting: [])
        var new = sender(of: incident, inheriting: try WireJSON.encode(former.reconciler.shared(at: former.time)))
        new.update(incident.closed())
        new.run(for: .seconds(100))

        let messages = (former.accepted + new.accepted).flatMap(\.messages)
        #expect(Set(messages.map { $0.key?.inheritedTopic ?? $0.incident.topicInKey }) == ["node/relay-1"])
        #expect(messages.last?.phase == .ended)
    }
}
