import NIOCore
import PhiAccrual
import PhiDetectorService
import PhiEvaluation
import PhiEventLoop
import PhiEvents
import PhiRequests
import Synchronization

/// Fetches and encodes once what all listeners of `/api/v1/events` receive, so that their number does not matter to the service. Each source has
/// a task for as long as it has listeners.
///
/// Nothing is queued for a listener. It is woken, and takes the newest view and the events after its own position.
final class Broadcasts: Sendable {
    enum Source: Hashable, Sendable {
        case events, beacon
        case overview(hasCells: Bool), node(NodeIdentity)
    }

    struct View: Sendable {
        /// Counts the views of a source.
        fileprivate(set) var number = 0
        /// For a listener that has the view before this one.
        let messages: ByteBuffer
        /// What any other listener needs first.
        var basis: Once<ByteBuffer>?
    }
    private typealias Listener = (changes: AsyncStream<Void>.Continuation, filter: EventFilter)
    private struct Broadcast {
        let task: Task<Void, Never>
        var listeners: [Int: Listener] = [:]
        var view: View?
        var batches: [EventBatch] = []
    }
    private let sources = Mutex<[Source: Broadcast]>([:])
    private let lastListener = Atomic(0)
    private let api: API
    private let scope: VerdictScope
    private let connections: ConnectionTable
    /// For listeners that take a snapshot, or are behind.
    private let repairs = RequestLane(capacity: ConnectionTable.maxListeners, timeLimit: API.timeToRead)

    /// The event publisher wakes no thread for HTTP. It is asked this often instead.
    private static let period = Duration.milliseconds(100)
    private static let maxBatches = 16

    init(of api: API, _ connections: ConnectionTable, scope: VerdictScope) {
        self.api = api
        self.connections = connections
        self.scope = scope
    }

    /// Has an element whenever one of the sources has something new.
    func subscribe(to wanted: [Source], filter: EventFilter) -> AsyncStream<Void> {
        let (changes, listener) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let id = lastListener.add(1, ordering: .relaxed).newValue
        sources.withLock { sources in
            for source in wanted {
                sources[
                    source,
                    default: Broadcast(
                        task: Task(executorPreference: HTTPThread.shared) { try? await self.run(source) })
                ].listeners[id] = (listener, filter)
            }
        }
        listener.onTermination = { [self] _ in
            for source in wanted {
                let ended = sources.withLock { sources in
                    sources[source]?.listeners[id] = nil
                    return sources[source]?.listeners.isEmpty == true ? sources.removeValue(forKey: source) : nil
                }
                ended?.task.cancel()
            }
        }
        listener.yield()
        return changes
    }

    /// Some places of `FollowedNodes` stay free for single requests.
    func hasRoom(for source: Source) -> Bool {
        guard case .node = source else { return true }
        return sources.withLock { $0.keys.count { if case .node = $0 { $0 != source } else { false } } } < FollowedNodes
            .maxNodes - 2
    }

    func view(of source: Source) -> View? { sources.withLock { $0[source]?.view } }

    /// A batch that contains the event after `sequence`; nil before that event.
    func batch(after sequence: UInt64) async throws -> EventBatch? {
        guard let batch = sources.withLock({ $0[.events]?.batches.first { $0.page.through > sequence } }) else {
            return nil
        }
        return batch.since <= sequence ? batch : EventBatch(try await page(.all, since: sequence), since: sequence)
    }

    /// Short, because a listener that does not read keeps it.
    func page(_ selection: EventQuery.Selection, since: UInt64) async throws -> EventPage {
        try await repairs.run {
            try await self.monitor.events(
                EventQuery(selection, since: since, epoch: nil, limit: 100), scope: self.scope
            ).answered().get()
        }
    }

    private var monitor: ServiceMonitor { get throws { try api.detector.monitor.answered() } }
    private var lastSequence: UInt64? { sources.withLock { $0[.events]?.batches.last?.page.through } }

    // MARK: Sources

    private func run(_ source: Source) async throws {
        var fleet = FleetView()
        while true {
            let (start, sequence) = (ContinuousClock.now, lastSequence)
            switch source {
            case .events:
                if try await !fetchEvents(after: sequence) { try await Task.sleep(for: Self.period) }
                continue
            case .beacon:
                struct Beacon: Encodable { var at = Timestamp(unixNanoseconds: WallClock.now), warnings: [String] }
                publish(View(messages: ByteBuffer(event: "beacon", Beacon(warnings: try monitor.warnings))), of: source)
                connections.limitListeners(spareDescriptors: try monitor.spareDescriptors)
                try await Task.sleep(for: .seconds(1))
                continue
            case .overview(let hasCells):
                if let view = await fleet.next(of: try monitor, hasCells: hasCells) { publish(view, of: source) }
            case .node(let node): publish(await view(of: node), of: source)
            }
            // A view follows an event or a countdown soon, and is otherwise renewed each second, unless it is expensive.
            try await Task.sleep(for: min(.seconds(3), max(Self.period * 3, fleet.minPause, (.now - start) * 5)))
            while .now - start < .seconds(1), lastSequence == sequence, !fleet.hasCountdown {
                try await Task.sleep(for: Self.period / 2)
            }
        }
    }

    /// - Returns: Whether more are waiting.
    private func fetchEvents(after sequence: UInt64?) async throws -> Bool {
        // At first, only where the log ends.
        let query = EventQuery(sequence == nil ? .snapshot : .all, since: sequence ?? .max, epoch: nil)
        guard let result = try await monitor.events(query, scope: scope) else { return false }
        guard let page = try? result.get() else { return try await sequence == nil ? false : fetchEvents(after: nil) }
        guard page.through != sequence else { return false }
        let batch = EventBatch(page, since: sequence ?? page.through)
        var matches: [EventFilter: Bool] = [:]
        // The others pass over the batch at the next beacon. Waking all took a fifth of a core for 1,000 idle listeners.
        for (changes, filter) in update(.events, { $0.batches = $0.batches.suffix(Self.maxBatches - 1) + [batch] }) {
            if matches[filter] == nil {
                matches[filter] = page.events.isEmpty || !batch.events(matching: filter, visibleWith: nil).isEmpty
                await Task.yield()
            }
            if matches[filter] == true { changes.yield() }
        }
        return page.more
    }

    private func view(of node: NodeIdentity) async -> View {
        do {
            return View(
                messages: ByteBuffer(
                    event: "node",
                    NodeDocument(of: try await api.arrivals(of: node, followingFor: .seconds(60)), hasCharts: true))
            )
        } catch {
            return View(messages: ByteBuffer(event: "node", ["error": Failure(error).error]))
        }
    }

    private func publish(_ view: View, of source: Source) {
        let listeners = update(source) { broadcast in
            let number = (broadcast.view?.number ?? 0) + 1
            broadcast.view = view
            broadcast.view?.number = number
        }
        for listener in listeners { listener.changes.yield() }
    }

    private func update(_ source: Source, _ change: (inout Broadcast) -> Void) -> [Listener] {
        guard !Task.isCancelled else { return [] }  // the source may have another task by now
        let listeners = sources.withLock { sources in
            if let index = sources.index(forKey: source) { change(&sources.values[index]) }
            return sources[source]?.listeners ?? [:]
        }
        return Array(listeners.values)
    }
}

/// Makes the messages `overview`, `names`, and `cells`.
private struct FleetView {
    private var cells = FleetCells()
    private var names: [FleetCells.Name?] = []
    private(set) var hasCountdown = false

    /// Limits the cells to 200 kB a second.
    var minPause: Duration { .microseconds(5 * cells.codes.count) }

    mutating func next(of monitor: ServiceMonitor, hasCells: Bool) async -> Broadcasts.View? {
        guard
            let (overview, cells) = await monitor.overview(OverviewRequest(limit: 50), updating: hasCells ? cells : nil)
        else { return nil }
        var messages = ByteBuffer(event: "overview", overview)
        guard let cells else { return Broadcasts.View(messages: messages) }
        let isFirst = names.isEmpty
        (self.cells, hasCountdown) = (cells, overview.nodes.contains { $0.reason != nil && $0.left != nil })
        names += repeatElement(nil, count: max(0, cells.codes.count - names.count))
        for name in cells.newNames { names[name.slot] = name }
        if !cells.newNames.isEmpty { messages.write(event: "names", json: FleetCells.json(of: cells.newNames)) }
        messages.write(event: "cells", json: Array("\"".utf8) + cells.codes + "\"".utf8)
        let basis = Once { [names] in
            var message = ByteBuffer()
            message.write(event: "names", json: FleetCells.json(of: names.lazy.compactMap { $0 }))
            return message
        }
        return Broadcasts.View(messages: messages, basis: isFirst ? nil : basis)
    }
}

extension FleetCells {
    /// Once a message is this long, the remaining names have no labels.
    private static let maxBytesWithLabels = 16 << 20

    /// Arrays of slot, name, and labels. A general encoder would take half a second for a large fleet.
    fileprivate static func json(of names: some Sequence<Name>) -> [UInt8] {
        var json = Array("[".utf8)
        func add(_ text: String, after separator: Unicode.Scalar) {
            json.append(UInt8(ascii: separator))
            json.append(UInt8(ascii: "\""))
            for byte in text.utf8 {
                if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { json.append(UInt8(ascii: "\\")) }
                if byte < 0x20 {
                    json += "\\u00\(byte >> 4)\(String(byte & 15, radix: 16))".utf8
                } else {
                    json.append(byte)
                }
            }
            json.append(UInt8(ascii: "\""))
        }
        for name in names {
            json += "\(json.count > 1 ? "," : "")[\(name.slot)".utf8
            add(name.node.description, after: ",")
            if !name.labels.isEmpty, json.count < maxBytesWithLabels {
                json.append(UInt8(ascii: ","))
                for (index, label) in name.labels.enumerated() {
                    add(label.key, after: index == 0 ? "{" : ",")
                    add(label.value, after: ":")
                }
                json.append(UInt8(ascii: "}"))
            }
            json.append(UInt8(ascii: "]"))
        }
        return json + "]".utf8
    }
}
