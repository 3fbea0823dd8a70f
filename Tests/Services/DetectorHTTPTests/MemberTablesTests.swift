import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorHTTP

/// The promise: a listener gets the same lines alone and among others, whenever it joins and however slowly it reads.
/// The converse: listeners that would get the same lines cause the work of one.
@Suite struct `The tables of listeners of members` {
    @Test(.slow, arguments: seeds(120, quickly: 30)) func `give each listener the lines that it would get alone`(
        seed: UInt64
    )
        throws
    {
        var world = World(seed: seed, isTroubled: !seed.isMultiple(of: 3))
        for _ in 0..<120 {
            if world.random.chance(0.2) { try world.join() }
            if world.random.chance(0.04) { world.leave() }
            if world.random.chance(0.5) { try world.log.change(using: &world.random) }
            try world.round(readiness: 0.85)
        }
        #expect(world.deliveries > world.answers, "some answers were shared")
        while !world.listeners.isEmpty { world.leave() }
        #expect(world.tables.entries == 0)
    }

    @Test(.slow, arguments: seeds(30, quickly: 10))
    func `become one for each interest, although the fleet keeps changing`(
        seed: UInt64
    ) throws {
        var world = World(seed: seed, isTroubled: false)
        for _ in 0..<30 {
            try world.join()
            try world.log.change(using: &world.random)
            try world.round(readiness: 0.7)
        }
        for _ in 0..<40 {
            try world.log.change(using: &world.random)
            try world.round(readiness: 1)
        }
        let answers = world.answers
        try world.round(readiness: 1)
        let sizes = Dictionary(world.listeners.values.map { ($0.interest, $0.alone.size) }) { first, _ in first }
        #expect(world.answers - answers == sizes.count)
        #expect(world.tables.entries == sizes.values.reduce(0, +))
    }

    @Test(arguments: seeds(30, quickly: 10))
    func `stay within their limit, and tell a listener for which there is no room`(
        seed: UInt64
    ) throws {
        var world = World(seed: seed, isTroubled: false, maxEntries: 20)
        for _ in 0..<80 {
            try world.join()
            try world.log.change(using: &world.random)
            try world.round(readiness: 0.7)
            #expect(world.tables.entries <= 20)
        }
        #expect(world.ended > 0 && !world.listeners.isEmpty)
    }
}

/// Listeners of shared tables. Each also has the `Membership` that it would have alone, which gets the same answers.
private struct World {
    struct Listener {
        let interest: MemberTables.Interest
        var alone: Membership
        var isWaiting = false
        var hasNoRoom = false
    }
    var random: SplitMix64
    var log: Log
    var tables: MemberTables
    var listeners: [MemberTables.Listener: Listener] = [:]
    var answers = 0
    var deliveries = 0
    var ended = 0
    private var requests: [MemberTables.Request] = []
    private let hasLimit: Bool

    init(seed: UInt64, isTroubled: Bool, maxEntries: Int? = nil) {
        random = SplitMix64(seed: seed)
        log = Log(isTroubled: isTroubled)
        tables = MemberTables(maxEntries: maxEntries ?? .max)
        hasLimit = maxEntries != nil
    }

    mutating func join() throws {
        let nodes = try NodeSelection(groups: [], nodes: [], labels: random.chance(0.3) ? ["zone=a"] : [])
        let interest = MemberTables.Interest(nodes: nodes, level: nil, keepsMembers: random.chance(0.3), rights: nil)
        listeners[tables.add(interest)] = Listener(interest: interest, alone: Membership(of: nodes, level: nil))
    }

    mutating func leave() {
        guard let listener = listeners.keys.sorted().randomElement(using: &random) else { return }
        tables.remove(listener)
        listeners[listener] = nil
    }

    /// Each listener gets ready with this chance, and each request is then answered with it.
    mutating func round(readiness: Double) throws {
        for listener in listeners.keys.sorted().shuffled(using: &random) where random.chance(readiness) {
            if listeners[listener]?.isWaiting == false { getReady(listener) }
        }
        log.listeningSeconds += random.chance(0.1) ? 40 : 0
        for request in exchange(&requests, with: []) {
            if random.chance(readiness) { try answer(request) } else { requests.append(request) }
        }
    }

    private mutating func getReady(_ listener: MemberTables.Listener) {
        let step = tables.ready(listener)
        if case .end(let lines) = step {
            #expect(hasLimit && lines.map(\.kind) == ["stale"])
            tables.remove(listener)
            listeners[listener] = nil
            ended += 1
            return
        }
        #expect(listeners[listener]?.hasNoRoom == false, "a listener that has missed lines gets no further ones")
        listeners[listener]?.isWaiting = true
        if case .ask(let request) = step { requests.append(request) }
    }

    private mutating func answer(_ request: MemberTables.Request) throws {
        let isSilent = log.isTroubled && random.chance(0.05)
        let answer: MemberTables.Answer = isSilent ? .silence("busy") : .page(log.page(for: request.query))
        let delivery = tables.apply(answer, to: request)
        answers += 1
        for number in delivery.listeners {
            var listener = try #require(listeners[number])
            #expect(listener.isWaiting && listener.alone.query == request.query)
            let expected = Self.lines(for: answer, of: &listener)
            listener.hasNoRoom = hasLimit && delivery.lines.isEmpty && !expected.isEmpty
            if !listener.hasNoRoom { #expect(try WireJSON.encode(delivery.lines) == WireJSON.encode(expected)) }
            listener.isWaiting = false
            listeners[number] = listener
            deliveries += 1
        }
    }

    private static func lines(for answer: MemberTables.Answer, of listener: inout Listener) -> [MemberLine] {
        let changes: [MemberChange]
        switch answer {
        case .silence(let reason): changes = listener.alone.noteSilence(reason)
        case .page(let page):
            changes = listener.alone.apply(page)
            if listener.interest.keepsMembers {
                return KeptMemberLines.lines(for: changes, after: page, in: listener.alone)
            }
        }
        let header = listener.alone.lastHeader
        return changes.map { MemberLine($0, after: header) }
    }
}

/// The transitions of a few nodes, which it answers in small pages as a detector does.
private struct Log {
    /// A troubled detector also loses its state, and counts lives anew. So a `Membership` depends on when it began.
    let isTroubled: Bool
    var listeningSeconds = 0.0
    private var epoch: UInt64 = 1
    private var events: [TransitionMessage] = []
    private static let pageSize = 4

    init(isTroubled: Bool) { self.isTroubled = isTroubled }

    mutating func change(using random: inout SplitMix64) throws {
        if isTroubled, random.chance(0.04) {
            epoch += 1
            events = []
            listeningSeconds = 0
        }
        let name = "node-\(Int.random(in: 0..<7, using: &random))"
        var transition =
            try events.last { $0.node == name }
            ?? TransitionMessage(about: NodeIdentity(group: "lab", name: name), level: "suspect")
        if random.chance(0.3) {
            transition.incarnation += 1
            transition.life = isTroubled ? .random(in: 0...3, using: &random) : transition.incarnation
        }
        transition.to =
            random.chance(0.7) ? .trusted : [.suspected, .left, .forgotten][.random(in: 0..<3, using: &random)]
        transition.labels = ["zone": random.chance(0.6) ? "a" : "b"]
        transition.expectedSeconds = random.chance(0.5) ? 1 : 50
        transition.cause = isTroubled && random.chance(0.05) ? Evidence.Cause.stateLost.rawValue : nil
        transition.place.sequence = UInt64(events.count + 1)
        events.append(transition)
    }

    func page(for query: MembersQuery) -> MembersPage {
        var header = MembersPage.Header()
        header.epoch = epoch
        header.listeningSeconds = listeningSeconds
        header.isReset = query.epoch != epoch
        var page = header.isReset ? [] : Array(events.dropFirst(Int(query.since)).prefix(Self.pageSize))
        header.through = page.last?.place.sequence ?? UInt64(events.count)
        header.more = header.through < events.count
        header.cursor = header.isReset ? 0 : query.cursor
        if let cursor = header.cursor, !header.more {
            let state = events.dropFirst(cursor).filter { event in events.last { $0.node == event.node } == event }
            page += state.prefix(Self.pageSize)
            header.more = state.count > Self.pageSize
            header.cursor = header.more ? page.last.map { Int($0.place.sequence) } : nil
        }
        return MembersPage(header, events: page.map(EventMessage.transition))
    }
}
