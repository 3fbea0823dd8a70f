import NIOCore
import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiRoles

/// What a listener of `/api/v1/events` asks for.
struct StreamOptions: Sendable {
    enum Start: Equatable {
        case after(UInt64)
        case snapshot(Reason)
    }
    enum Reason: String, Encodable {
        case new, gone, future, malformed
        case otherEpoch = "other-epoch"
    }
    private enum ViewName: String, CaseIterable { case overview, fleet, members }
    private enum ScopeName: String, CaseIterable { case local, cluster }

    let filter: EventFilter
    /// Whether it wants the verdicts of the cluster, instead of those of this detector.
    let wantsCluster: Bool
    /// How many of the last events stand in for a snapshot; nil for the state of all nodes.
    let tail: UInt64?
    /// Whether it wants the changes of members, instead of events.
    let wantsMembers: Bool
    /// Whether it keeps its members from one connection to the next.
    let keepsMembers: Bool
    let views: [Broadcasts.Source]
    /// All of the detector, the least certain first.
    let levels: [String]
    private let lastID: String?

    init(_ parameters: Parameters, lastID: String?, levels: [String]) throws {
        var query = parameters
        self.levels = levels
        filter = try EventFilter(
            levels: Set(query.all("level")),
            nodes: NodeSelection(groups: query.all("group"), nodes: query.all("node"), labels: query.all("label")),
            kinds: query.cases("kind"), from: query.cases("from_state"), to: query.cases("to"))
        if let unknown = filter.levels.subtracting(levels).min() {
            throw ControlError(unknown: "level", unknown, expected: levels)
        }
        if let contradiction = filter.contradiction { throw ControlError(.malformed, contradiction) }
        (tail, self.lastID) = (try query.number("tail"), lastID)
        wantsCluster = try query.text("scope").map { try ScopeName($0, as: "scope") } == .cluster
        let followed = try query.text("follow").map { [Broadcasts.Source.node(try NodeIdentity(writtenAs: $0))] } ?? []
        let view = try query.text("view").map { try ViewName($0, as: "view") }
        wantsMembers = view == .members
        keepsMembers = try view == .members ? query.flag("keep") : false
        let hasOverview = view == .overview || view == .fleet
        views = (hasOverview ? [.overview(hasCells: view == .fleet)] : []) + followed
        if wantsMembers { try Self.checkForMembers(parameters) }
        try query.finish()
    }

    /// Members have one level, and none of the parameters that choose among events.
    private static func checkForMembers(_ parameters: Parameters) throws {
        var query = parameters
        _ = try query.text("level")
        for name in ["view", "group", "node", "label", "keep"] { _ = query.all(name) }
        try query.finish()
    }

    /// - Parameter available: The sequences after which the log has all events.
    func start(inEpoch epoch: UInt64, available: ClosedRange<UInt64>) -> Start {
        guard let lastID, !lastID.isEmpty else { return .snapshot(.new) }
        let parts = lastID.split(separator: "-", omittingEmptySubsequences: false).map { UInt64($0) }
        guard parts.count == 2, let known = parts[0], let sequence = parts[1] else { return .snapshot(.malformed) }
        guard known == epoch else { return .snapshot(.otherEpoch) }
        return available.contains(sequence)
            ? .after(sequence) : .snapshot(sequence < available.lowerBound ? .gone : .future)
    }
}

/// The messages of one listener. It ends when the listener is gone, has lost its rights, or has fallen out of the event log. The listener then
/// connects again, and `Last-Event-ID` repairs the gap.
struct EventStream: Sendable {
    /// Waits while the connection is full.
    typealias Send = (ByteBuffer) async throws -> Void

    private struct Hello: Encodable { var version = PageFile.version, tokens: Bool, rights: [String], levels: [String] }
    private struct Position: Encodable {
        var epoch: UInt64, sequence: UInt64
        var reason: StreamOptions.Reason?
        var id: String { "\(epoch)-\(sequence)" }
    }
    private let options: StreamOptions
    private let broadcasts: Broadcasts
    private let hasTokens: Bool
    private let rights: Rights?
    private let presentRights: @Sendable () throws -> Rights?
    private var sent: [Broadcasts.Source: Int] = [:]

    init(
        _ options: StreamOptions, from broadcasts: Broadcasts, hasTokens: Bool,
        rights: @escaping @Sendable () throws -> Rights?
    ) throws {
        (self.options, self.broadcasts, self.hasTokens) = (options, broadcasts, hasTokens)
        (self.rights, presentRights) = (try rights(), rights)
    }

    mutating func run(_ send: Send) async throws {
        let views = options.views.filter(broadcasts.hasRoom)
        let changes = broadcasts.subscribe(to: [.events, .beacon] + views, filter: options.filter)
        let hello = Hello(
            tokens: hasTokens, rights: rights?.requests.map(\.rawValue).sorted() ?? [], levels: options.levels)
        try await send(ByteBuffer(event: "hello", hello))
        if views != options.views {
            let error = ControlError(
                .busy, "the pages of too many other nodes are open: close one, and load this one again")
            try await send(ByteBuffer(event: "node", ["error": error]))
        }
        let log = try await broadcasts.page(.snapshot, since: .max)
        var position = Position(epoch: log.epoch, sequence: log.through)
        switch options.start(inEpoch: log.epoch, available: log.available) {
        case .after(let sequence): position.sequence = sequence
        case .snapshot(let reason):
            position.sequence -= min(options.tail ?? 0, log.through - log.available.lowerBound)
            // Without an ID, a listener that is interrupted begins again.
            try await send(
                ByteBuffer(
                    event: "snapshot", id: "", Position(epoch: log.epoch, sequence: position.sequence, reason: reason)))
            if options.tail == nil { try await sendState(through: position.sequence, send) }
        }
        try await send(ByteBuffer(event: "live", id: position.id, position))
        for await _ in changes {
            while true {
                try await sendViews(at: position, send)
                guard let batch = try await broadcasts.batch(after: position.sequence) else { break }
                let messages = batch.messages(after: position.sequence, matching: options.filter, visibleWith: rights)
                if messages.readableBytes > 0 { try await send(messages) }
                position.sequence = batch.page.through
                if options.filter != EventFilter() { await Task.yield() }  // health checks have the same thread
            }
        }
    }

    /// A verdict that changes meanwhile may be left out. Its event follows.
    private mutating func sendState(through end: UInt64, _ send: Send) async throws {
        var since: UInt64 = 0
        while since < end {
            let batch = EventBatch(try await broadcasts.page(.snapshot, since: since), since: since)
            var messages = ByteBuffer()
            for event in batch.events(matching: options.filter, visibleWith: rights) where event.sequence <= end {
                messages.write(event: "state", json: event.json)
            }
            if messages.readableBytes > 0 { try await send(messages) }
            try await sendViews(at: nil, send)
            since = batch.page.through
        }
    }

    private mutating func sendViews(at position: Position?, _ send: Send) async throws {
        for source in [.beacon] + options.views {
            guard let view = broadcasts.view(of: source), view.number != sent[source] else { continue }
            var messages = view.messages
            if source == .beacon {
                guard try presentRights() == rights else { throw CancellationError() }
                // So that a listener with a narrow filter does not fall out of the log.
                messages = ByteBuffer(string: position.map { "id: \($0.id)\n" } ?? "")
                messages.writeImmutableBuffer(view.messages)
            }
            if sent[source] != view.number - 1, let basis = view.basis { try await send(basis.value) }
            try await send(messages)
            sent[source] = view.number
        }
    }
}
