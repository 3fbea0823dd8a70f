import PhiAccrual
import PhiBinaryCoding
import PhiIncidents
import PhiTestSupport
import Testing

@Suite struct `Saved incidents` {
    /// Has an open incident of each kind, and a closed one.
    var watch = Watch(nodes) { $0.minTrusted = ["db": 2] }

    /// So many that chance explains three failures at once, and each has its own incident.
    private static let nodes = unlabelled("web", 9).merging(unlabelled("api", 600)) { $1 }
        .merging(unlabelled("db", 4).mapValues { _ in ["rack": "2"] }) { $1 }

    init() {
        watch.set(
            ["db/db-1", "db/db-2", "db/db-3", "db/db-4", "web/web-1", "web/web-2"], .suspected, at: 0, cause: "timeout")
        watch.set(["web/web-2"], .trusted, at: 15) { $0.from = .suspected }
        watch.pause(["web/web-1"], at: 15, for: 5000)
        watch.notice("state-store-lost", at: 15) { $0.explanation = "Persistence disabled." }
        for time in 15...19 { watch.notice("restarted", about: "web/web-3", at: Double(time)) }
        watch.run(to: 40)
    }

    @Test mutating func `go on after a restart without a message, and end once`() throws {
        let (open, closed) = (watch.tracker.open, watch.tracker.recentlyClosed)
        try #require(Set(open.map(\.kind)) == Set(Incident.Kind.allCases))
        watch.messages = []
        try watch.restart(at: 40)
        watch.notice("state-store-lost", at: 41) { $0.explanation = "Persistence disabled." }
        watch.run(to: 70)
        #expect(watch.lines == [] && watch.tracker.open == open && watch.tracker.recentlyClosed == closed)
        watch.set(watch.labels.keys.sorted(), .trusted, at: 200)
        watch.notice("detector-started", at: 200)
        watch.run(to: 999)
        #expect(watch.messages.map(\.incident.id).sorted() == open.map(\.id).sorted() && watch.tracker.open.isEmpty)
    }

    @Test mutating func `stay as they are until verdicts are known`() throws {
        let open = watch.tracker.open.filter { $0.kind != .blind }
        try watch.restore(watch.saved)
        watch.apply(.health(.source, about: "a", "No beacons from a"))
        watch.run(to: 9999)
        #expect(watch.tracker.open.dropLast() == open && watch.tracker.open.last?.subject == "source/a")
    }

    @Test(arguments: [1, 2, 3, 4, 5]) mutating func `of an earlier version go on with their ids, and end`(version: Int)
        throws
    {
        let path = GoldenBytes("incidents-version-\(version).txt").path
        try watch.restore(try #require(GoldenEntry.present(at: path)["saved, version \(version)"]))
        let open = watch.tracker.open
        #expect(Set(open.map(\.kind)) == Set(Incident.Kind.allCases) && watch.tracker.recentlyClosed.count == 1)
        watch.messages = []
        watch.apply(snapshot: watch.snapshot)
        // The unstable node of version 2 is steady after a minute.
        watch.run(to: version == 1 ? 200 : 90)
        #expect(watch.opened.isEmpty && watch.tracker.open.map(\.id) == open.filter { $0.kind != .blind }.map(\.id))
        #expect(watch.tracker.open.filter(\.isSilenced).map(\.subject) == ["web/web-1"])
        watch.set(watch.labels.keys.sorted(), .trusted, at: 200)
        watch.run(to: 999)
        #expect(watch.tracker.open.isEmpty)
    }

    @Test func `keep their bytes and their JSON`() throws {
        var golden = GoldenBytes("incidents.txt")
        golden.add("saved, version 6", watch.saved)
        let place = EventPosition(epoch: 1, sequence: 2, previous: 0, at: watch.time)
        golden.add(
            "notice", String(decoding: EventMessage(watch.messages[0].change) { _ in place }.json, as: UTF8.self))
        try golden.check()
    }

    @Test func `are read from their notices, and those of a later version leave the notice readable`() throws {
        for change in watch.messages.map(\.change) {
            let event = EventMessage(change) { _ in EventPosition(epoch: 1, sequence: 2, previous: 0, at: watch.time) }
            #expect(try event.json == WireJSON.encode(event) && EventMessage(StoredEvent(event)) == event)
            let later = String(decoding: event.json, as: UTF8.self)
                .replacing("\"kind\":\"\(change.incident.kind)\"", with: "\"kind\":\"other\"")
            guard case .notice(let notice) = try WireJSON.decode(EventMessage.self, from: Array(later.utf8)) else {
                throw CorruptData("no notice")
            }
            #expect(notice.incident == nil && notice.code == change.step.code)
        }
    }

    @Test(.slow) func `that are damaged are refused, or heal`() {
        let (bytes, settings) = (watch.saved, watch.tracker.settings)
        var random = SplitMix64(seed: 1)
        for _ in 0..<200 {
            let place = Int.random(in: bytes.indices, using: &random)
            #expect(throws: CorruptData.self) {
                try IncidentTracker(settings, restoring: Array(bytes[..<place]), at: watch.now, time: watch.time)
            }
            var (damaged, copy) = (bytes, watch)
            damaged[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
            guard (try? copy.restore(damaged)) != nil else { continue }
            copy.set(copy.labels.keys.sorted(), .trusted, at: 50)
            copy.apply(snapshot: copy.snapshot)
            // A damaged name is that of a node that the detector does not know.
            for node in copy.tracker.droppedNodes(at: copy.now, time: copy.time) {
                copy.notice("forgotten", about: "\(node.group)/\(node.node)", at: 50)
            }
            copy.run(to: 9999)
            #expect(copy.tracker.open.isEmpty)
        }
    }
}
