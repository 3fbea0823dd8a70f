import PhiAccrual
import PhiIncidents
import PhiTestSupport
import Testing

@testable import PhiNotifications

@Suite struct `A reminder` {
    private static let hour = Duration.seconds(3600)

    private func receiver(_ kind: Receiver.Kind = .slack) -> Receiver {
        var receiver = Receiver(kind, "http://a.invalid/topic")
        receiver.reminderInterval = Self.hour
        return receiver
    }

    @Test(arguments: seeds(20, quickly: 4), [Receiver.Kind.slack, .webhook, .exec])
    func `names all that is firing, once an interval, through restarts and pauses`(seed: UInt64, kind: Receiver.Kind)
        throws
    {
        var random = SplitMix64(seed: seed)
        var bench = Bench([receiver(kind)])
        var open: [Incident] = []
        var lastMention: [String: Duration] = [:]
        for step in 0..<40 {
            switch (Int.random(in: 0...3, using: &random), open.indices.randomElement(using: &random)) {
            case (0, let index?): bench.update(open.remove(at: index).closed())
            case (1, let index?):
                open[index] = open[index].changed { $0.isSilenced.toggle() }
                bench.update(open[index])
            case (2, _): try bench.restart(with: [receiver(kind)], open: open)
            default:
                open.append(.down("\(step)"))
                bench.update(open[open.count - 1])
            }
            let earlier = bench.attempts.count
            bench.run(for: .seconds(Int.random(in: 60...6000, using: &random)))
            let firing = open.filter { !$0.isSilenced }.map(\.id)
            for (delivery, time, _) in bench.attempts[earlier...] {
                let ids = delivery.messages.map(\.incident.id)
                if delivery.isReminder {
                    #expect(ids == firing && ids.contains { lastMention[$0] == time - Self.hour })
                }
                for id in ids { lastMention[id] = time }
            }
            let now = Duration.nanoseconds(bench.now.nanoseconds)
            #expect(firing.allSatisfy { now - lastMention[$0, default: .zero] <= Self.hour })
        }
    }

    @Test func `is off by default`() {
        var bench = Bench(.slack)
        bench.update(.down("a"))
        bench.run(for: Self.hour * 100)
        #expect(bench.attempts.count == 1)
    }

    @Test func `that is refused is tried again, and delays no page`() {
        var bench = Bench([receiver()])
        bench.answer = { $0.isReminder ? .rejected("no") : .accepted }
        bench.update(.down("a"))
        bench.run(for: Self.hour + .seconds(60))
        bench.update(.down("b"))
        bench.run(for: .seconds(1))
        #expect(bench.messages == ["opened a", "opened b"] && bench.attempts.count < 20)
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(60))
        #expect(bench.accepted.dropFirst(2).map(\.headline) == ["Reminder: db/a is down; db/b is down"])
    }

    @Test func `is sent once in a cluster, although the sender changes`() throws {
        var detectors = (0..<2).map { _ in
            var bench = Bench([])
            bench.reconciler = Reconciler([receiver()], isInCluster: true, seed: 1, at: bench.now)
            bench.reconciler.origin = Bench.origin
            bench.reconciler.synchronize(open: [], at: bench.now, time: bench.time)
            bench.update(.down("a"))
            return bench
        }
        var shared: [UInt8] = []
        for turn in 0..<7 {
            for (index, var bench) in detectors.enumerated() {
                bench.reconciler.assume(
                    index == turn % 2 ? .sender : .standby, inheritance: shared, at: bench.now, time: bench.time)
                bench.run(for: .seconds(2400))
                if let alerts = bench.reconciler.shared(at: bench.time) { shared = try WireJSON.encode(alerts) }
                detectors[index] = bench
            }
        }
        #expect(detectors.flatMap(\.attempts).map(\.at).sorted() == (0...4).map { Self.hour * $0 })
    }
}
