import PhiAccrual
import PhiEvents
import PhiStateStore
import PhiTestSupport
import Testing

@Suite struct `The history in the state store` {
    private static let day: Int64 = 86_400_000_000_000
    private static func event(
        _ sequence: UInt64, _ verdict: Verdict = .suspected, from: Verdict = .trusted, group: String = "g", at: Int64,
        padding: Int = 0
    ) -> StoredEvent {
        StoredEvent(
            sequence: sequence, topic: FeedTopic(level: "suspect", group: group, node: "n\(sequence)"), incarnation: 1,
            verdict: verdict, at: at,
            json: Array("{\"from\":\"\(from.rawValue)\",\"x\":\"\(String(repeating: "x", count: padding))\"}".utf8))
    }

    @Test func `counts first heartbeats of a second and a group, and keeps all other events`() throws {
        let scratch = Scratch()
        let (store, _) = try scratch.open(keeping: 10)
        var events: [StoredEvent] = []
        // A day with a hundred thousand of them would displace the night before, if each was kept.
        for number in 1...3000 as ClosedRange<UInt64> {
            let group = number % 3 == 0 ? "a" : "b"
            events.append(
                Self.event(
                    number, .learning, from: .new, group: group, at: 5 * 1_000_000_000 + Int64(number) * 1_000_000))
        }
        events.insert(Self.event(0, at: 1), at: 0)
        for (index, _) in events.enumerated() { events[index].sequence = UInt64(index + 1) }
        for start in stride(from: 0, to: events.count, by: 100) {
            try store.append(Array(events[start..<min(events.count, start + 100)]))
            try store.checkpointAll()
        }
        let entries = try store.history(matching: HistoryQuery(since: 0), limit: 100).entries
        #expect(entries.map(\.at) == [1] + [5, 5, 6, 6, 7, 7].map { $0 * 1_000_000_000 })
        #expect(entries.first?.firstHeartbeats == 0 && entries.first?.json == events[0].json)
        // Each event is in the history or still in the log.
        let log = try store.events(before: .max)
        #expect(entries.reduce(0) { $0 + $1.firstHeartbeats } + log.count == 3000 && log.count < 200)
    }

    @Test func `counts a new node once, although it has events at each level`() {
        var events: [StoredEvent] = []
        for node in 1...3 as ClosedRange<UInt64> {
            for (verdict, earlier) in [(Verdict.learning, Verdict.new), (.trusted, .learning)] {
                for level in ["suspect", "evict"] {
                    var event = Self.event(node, verdict, from: earlier, at: 1_500_000_000)
                    event.topic = FeedTopic(level: level, group: "g", node: "n\(node)")
                    events.append(event)
                }
            }
        }
        #expect(FirstHeartbeats.count(in: events) == [FirstHeartbeats(second: 1_000_000_000, group: "g", count: 3)])
    }

    @Test func `is read page by page in order of time`() throws {
        let scratch = Scratch()
        let (store, _) = try scratch.open(keeping: 1)
        // Verdicts are published before notices, so times do not always rise.
        let times: [Int64] = [10, 30, 20, 20, 20, 40, 50]
        try store.append(times.enumerated().map { Self.event(UInt64($0 + 1), at: $1) })
        for number in 8...100 as ClosedRange<UInt64> { try store.append([Self.event(number, at: 1000)]) }
        try store.checkpointAll()
        let pages = try Self.pages(of: HistoryQuery(since: 20, until: 50), in: store, limit: 2)
        #expect(pages.joined().map(\.at) == [20, 20, 20, 30, 40])
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `finds each entry of a selection, and reads no other one for a plain name`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let scratch = Scratch()
        let (store, _) = try scratch.open(keeping: 1)
        let events = (1...600 as ClosedRange<UInt64>).map { sequence in
            let group = random.chance(0.02) ? "web-2" : random.chance(0.5) ? "web" : "db"
            return Self.event(sequence, group: group, at: .random(in: 0..<100, using: &random))
        }
        try store.append(events)
        for number in 601...700 as ClosedRange<UInt64> { try store.append([Self.event(number, at: 1000)]) }
        try store.checkpointAll()
        let plain =
            ["web-2", "web", "none"].map { NodeSelection(groups: [$0]) }
            + ["n12", "web/n456", "db/n456"].map { NodeSelection(names: NameList([$0])) }
        let others = [NodeSelection(), NodeSelection(groups: ["!web"]), NodeSelection(names: NameList(["n1*,db/n7"]))]
        for selection in plain + others {
            var query = HistoryQuery(
                since: .random(in: 0..<10, using: &random), until: .random(in: 90...100, using: &random))
            query.nodes = selection
            let limit = Int.random(in: 1...20, using: &random)
            let pages = try Self.pages(of: query, in: store, limit: limit)
            func isSelected(_ topic: FeedTopic) -> Bool {
                selection.contains(group: topic.names.group, node: topic.names.node, labels: [:])
            }
            let inPeriod = events.filter { (query.since..<query.until).contains($0.at) }
                .sorted { ($0.at, $0.sequence) < ($1.at, $1.sequence) }
            let found = pages.joined().map(\.topic)
            #expect(found.filter(isSelected) == inPeriod.map(\.topic).filter(isSelected), "\(selection)")
            #expect(others.contains(selection) || found.allSatisfy(isSelected), "\(selection)")
            #expect(pages.allSatisfy { $0.count < 2 * limit } && inPeriod.count <= pages.count * limit * 10)
        }
    }

    private static func pages(of query: HistoryQuery, in store: StateStore, limit: Int) throws -> [[HistoryEntry]] {
        var pages: [[HistoryEntry]] = []
        var query = query
        while true {
            let finds = try store.history(matching: query, limit: limit)
            pages.append(finds.entries)
            guard let next = finds.next else { return pages }
            query = next
        }
    }

    @Test func `is bounded by age and by size`() throws {
        for (bounds, kept) in [
            (HistoryBounds(age: .seconds(10 * 86_400)), 11), (HistoryBounds(size: 20_000), 17),
        ] {
            let scratch = Scratch()
            let (store, _) = try StateStore.open(in: scratch.path, keeping: 1, history: bounds, boot: nil, at: 1)
            for number in 1...400 as ClosedRange<UInt64> {
                try store.append([Self.event(number, at: Int64(number) * Self.day, padding: 1000)])
                try store.checkpoint()
            }
            let entries = try store.history(matching: HistoryQuery(since: 0), limit: 1000).entries
            #expect((kept - 1...kept + 1).contains(entries.count), "\(entries.count)")
            #expect(entries.count + (try store.events(before: .max)).count < 150)
        }
    }

    @Test func `goes on when a new event log begins`() throws {
        let scratch = Scratch()
        var store: StateStore? = try scratch.open(boot: "one").store
        try store?.append([Self.event(1, at: 1)])
        try store?.checkpoint()
        store = nil
        let (next, found) = try scratch.open(boot: "two", at: 5000)  // the machine stopped
        #expect(found.events == [])
        try next.append([Self.event(1, at: 2)])
        #expect(try next.history(matching: HistoryQuery(since: 0), limit: 10).entries.map(\.at) == [1])
        #expect(try next.history(matching: HistoryQuery(since: 2), limit: 10).entries.isEmpty)
    }
}
