import PhiAccrual
import PhiIncidents
import Testing

@Suite struct `An incident in the morning` {
    var watch = Watch(datacenter)

    @Test(arguments: [true, false]) mutating func `has the cause and the size of its worst time`(restarts: Bool) throws
    {
        let rack = watch.nodes(with: "rack", "2")
        watch.set(rack, .suspected, at: 0)
        watch.set(Array(rack.dropFirst(5)), .trusted, at: 100)
        if restarts { try watch.restart(at: 105) }
        watch.set(Array(rack.prefix(5)), .trusted, at: 106)
        watch.run(to: 999)
        let end = try #require(watch.tracker.recentlyClosed.first)
        #expect(end.cause == "40 of 40 nodes with rack=2 are down" && end.count == 40 && end.nodes.sorted() == rack)
    }

    @Test mutating func `has recovered, although a restart came while it waited to be steady`() throws {
        let rack = watch.nodes(with: "rack", "2")
        for time in stride(from: 0.0, to: 300, by: 50) {
            watch.set(rack, .suspected, at: time)
            watch.set(rack, .trusted, at: time + 25)
        }
        for time in stride(from: 300.0, to: 3000, by: 100) { try watch.restart(at: time) }
        watch.run(to: 9999)
        #expect(watch.tracker.open.isEmpty && watch.tracker.recentlyClosed.last?.endReason == .recovered)
    }

    @Test mutating func `says who has paused it and until when, also after a restart and an extension`() throws {
        func pause(at time: Double, reason: String) {
            watch.notice("paused", about: "db/db-1", at: time) { ($0.numbers["seconds"], $0.reason) = (1000, reason) }
        }
        var pauses: [String?] {
            watch.messages.map {
                $0.incident.pause.map { "\($0.reason) until \($0.until.unixNanoseconds / 1_000_000_000 % 10_000)" }
            }
        }
        watch.set(["db/db-1"], .suspected, at: 0)
        pause(at: 100, reason: "new disk, by key ops")
        try watch.restart(at: 200)
        pause(at: 300, reason: "late")
        watch.run(to: 9999)
        #expect(pauses == [nil, "new disk, by key ops until 1100", "late until 1300", nil])
    }
}
