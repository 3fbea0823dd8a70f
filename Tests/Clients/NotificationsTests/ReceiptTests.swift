import PhiAccrual
import PhiEvents
import Testing

@testable import PhiNotifications

@Suite struct `An open incident` {
    private func receiver(_ name: String, of group: String) -> Receiver {
        var receiver = Receiver(.webhook, "http://\(name).invalid")
        receiver.name = name
        receiver.group = group
        return receiver
    }

    private func receipts(_ bench: Bench, ofSender: SharedAlerts? = nil) -> [String]? {
        bench.reconciler.addingReceipts(to: [.down("a")], ofSender: ofSender)[0].receipts?.all.map {
            "\($0.name) \($0.state)"
        }
    }

    @Test func `lists each receiver that selects it, from its opening until its delivery`() {
        var bench = Bench([receiver("chat", of: "db"), receiver("pager", of: "db"), receiver("other", of: "web")])
        bench.update(.down("a"))
        #expect(receipts(bench) == ["chat waiting", "pager waiting"])
        bench.answer = { $0.receiver.name == "pager" ? .unavailable("down", retryAfter: nil) : .accepted }
        bench.run(for: .seconds(5))
        #expect(receipts(bench) == ["chat delivered", "pager failing"])
        bench.answer = { _ in .accepted }
        bench.run(for: .seconds(60))
        #expect(receipts(bench) == ["chat delivered", "pager delivered"])
    }

    @Test func `names the nodes that no receiver selects`() {
        var bench = Bench([receiver("chat", of: "db")])
        let incident = Incident.down("a").changed {
            ($0.kind, $0.group, $0.node, $0.nodes, $0.count) = (.domain, nil, nil, ["db/a", "api/a"], 2)
        }
        bench.update(incident)
        #expect(bench.reconciler.addingReceipts(to: [incident], ofSender: nil)[0].unselected == ["api/a"])
    }

    @Test func `has an empty list if no receiver selects it, and no list if there is no receiver`() {
        var (filtered, silent) = (Bench([receiver("other", of: "web")]), Bench([]))
        filtered.update(.down("a"))
        silent.update(.down("a"))
        #expect(receipts(filtered) == [] && receipts(silent) == nil)
    }

    @Test(arguments: [true, false]) func `has at a standby of a cluster what the sender has delivered`(works: Bool) {
        var detectors = [SendingRole.sender, .standby].map { role in
            var bench = Bench([])
            bench.reconciler = Reconciler([receiver("chat", of: "db")], isInCluster: true, seed: 1, at: bench.now)
            bench.reconciler.origin = Bench.origin
            bench.reconciler.synchronize(open: [], at: bench.now, time: bench.time)
            bench.answer = { _ in works ? .accepted : .unavailable("down") }
            bench.reconciler.assume(role, inheritance: [], at: bench.now, time: bench.time)
            bench.update(.down("a"))
            bench.run(for: .seconds(5))
            return bench
        }
        #expect(receipts(detectors[1]) == ["chat waiting"])
        let time = detectors[0].time
        let shared = detectors[0].reconciler.shared(at: time)
        #expect(receipts(detectors[1], ofSender: shared) == [works ? "chat delivered" : "chat failing"])
    }

    @Test func `has its receivers in JSON only if it has a list`() throws {
        var incident = Incident.down("a")
        #expect(!String(decoding: try WireJSON.encode(incident), as: UTF8.self).contains("receivers"))
        incident.receipts = Receipts([Incident.Receipt(name: "chat", state: .waiting)])
        let json = try WireJSON.encode(incident)
        #expect(String(decoding: json, as: UTF8.self).contains(#""receivers":[{"name":"chat","state":"waiting"}]"#))
        #expect(try WireJSON.decode(Incident.self, from: json) == incident)
    }
}
