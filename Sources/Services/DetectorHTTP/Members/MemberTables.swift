import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiRoles

/// The `Membership` of each listener of members. Listeners share it while they would have the same one. Pure.
///
/// A listener must get the same lines among others as alone. But a `Membership` depends on when it began, so a new listener cannot
/// simply take that of another. It reads the state with a table of its own instead. When two tables have the same future, they become
/// one, and one request and one batch of lines then serve all their listeners.
///
/// Nothing is queued for a listener. It asks for lines when it has sent the last ones. If an answer comes before that, the listener
/// stays behind with a copy of the table, and catches up at its own pace.
struct MemberTables {
    typealias Listener = Int

    /// What decides about the lines, besides the answers of the detector.
    struct Interest: Hashable {
        var nodes: NodeSelection
        var level: String?
        /// Whether the listener keeps its members from one connection to the next.
        var keepsMembers: Bool
        /// Nil if the listener may see everything.
        var rights: Rights?
    }

    /// What the detector is to be asked for a table.
    struct Request {
        fileprivate let table: Int
        let query: MembersQuery
        let urgency: Urgency
    }

    enum Urgency {
        /// The listener has had no answer yet.
        case first
        /// The last answer has said that more is waiting.
        case behind
        case upToDate
    }

    enum Step {
        case ask(Request)
        /// The lines will come with the answer to an earlier request.
        case wait
        /// There is no room for the listener's table. These are its last lines.
        case end([MemberLine])
    }

    enum Answer {
        case page(MembersPage)
        /// The detector cannot answer at present, for this reason.
        case silence(String)
    }

    struct Delivery {
        var listeners: Set<Listener> = []
        var lines: [MemberLine] = []
    }

    private struct Table {
        let interest: Interest
        var membership: Membership
        var listeners: Set<Listener>
        var urgency = Urgency.first
        /// The listeners that wait for the answer; nil while there is no request.
        var waiting: Set<Listener>?
        /// The number of requests that it makes before it is compared with other tables again.
        var requestsAlone = 0

        var outline: Outline { Outline(interest: interest, query: membership.query, size: membership.size) }
    }

    /// Only tables with the same outline are worth a comparison.
    private struct Outline: Hashable {
        let interest: Interest
        let query: MembersQuery
        let size: Int
    }

    /// The number of entries in all tables. A member takes two entries.
    private(set) var entries = 0
    private let maxEntries: Int
    private var tables: [Int: Table] = [:]
    private var tableOfListener: [Listener: Int] = [:]
    /// The tables that wait for an answer, and that others may join.
    private var asking: [Outline: [Int]] = [:]
    private var lastNumber = 0

    /// A comparison takes as long as the tables are large. So a table that differs from its like is left alone for this many requests.
    static let requestsBetweenComparisons = 50
    private static let maxComparisons = 8
    private static let noRoom = "The detector follows too many members for its HTTP listeners: select a group."

    init(maxEntries: Int = 500_000) { self.maxEntries = maxEntries }

    mutating func add(_ interest: Interest) -> Listener {
        let listener = nextNumber()
        let membership = Membership(of: interest.nodes, level: interest.level)
        insert(Table(interest: interest, membership: membership, listeners: [listener]))
        return listener
    }

    mutating func remove(_ listener: Listener) {
        guard let number = tableOfListener.removeValue(forKey: listener) else { return }
        tables[number]?.listeners.remove(listener)
        tables[number]?.waiting?.remove(listener)
        if tables[number]?.listeners.isEmpty == true { _ = removeTable(number) }
    }

    /// The listener is ready for its next lines.
    mutating func ready(_ listener: Listener) -> Step {
        guard let number = tableOfListener[listener], let table = tables[number] else {
            return .end([MemberLine(.stale(Self.noRoom), after: MembersPage.Header())])
        }
        if let shared = table.waiting == nil ? merge(table, number: number) : number {
            tables[shared]?.waiting?.insert(listener)
            return .wait
        }
        let request = Request(table: number, query: table.membership.query, urgency: table.urgency)
        tables[number]?.waiting = [listener]
        // A first answer must not be older than its listener.
        if table.urgency != .first { asking[table.outline, default: []].append(number) }
        return .ask(request)
    }

    mutating func apply(_ answer: Answer, to request: Request) -> Delivery {
        let waiting = abandon(request)
        guard !waiting.isEmpty, var table = removeTable(request.table) else { return Delivery() }
        var behind: Table? = waiting.count < table.listeners.count ? table : nil
        behind?.listeners.subtract(waiting)
        table.listeners = waiting
        let formerSize = table.membership.size
        let lines = Self.apply(answer, to: &table)
        guard table.membership.size <= formerSize || hasRoom(for: table) else {
            // The listeners learn that at their next step.
            for listener in waiting { tableOfListener[listener] = nil }
            keep(behind)
            return Delivery(listeners: waiting)
        }
        if behind == nil { store(table, as: request.table) } else { insert(table) }
        keep(behind)
        return Delivery(listeners: waiting, lines: lines)
    }

    /// The request has ended without an answer.
    /// - Returns: The listeners that have waited for it.
    mutating func abandon(_ request: Request) -> Set<Listener> {
        stopAsking(request.table)
        return tables[request.table]?.waiting.take() ?? []
    }

    private static func apply(_ answer: Answer, to table: inout Table) -> [MemberLine] {
        let changes: [MemberChange]
        switch answer {
        case .page(let page):
            table.urgency = page.header.more ? .behind : .upToDate
            changes = table.membership.apply(page)
            if table.interest.keepsMembers {
                return KeptMemberLines.lines(for: changes, after: page, in: table.membership)
            }
        case .silence(let reason):
            table.urgency = .upToDate
            changes = table.membership.noteSilence(reason)
        }
        let header = table.membership.lastHeader
        return changes.map { MemberLine($0, after: header) }
    }

    /// Moves the listeners of a table to one that has the same future, and has asked already.
    /// - Returns: The number of that table; nil if there is none.
    private mutating func merge(_ table: Table, number: Int) -> Int? {
        guard table.requestsAlone == 0 else {
            tables[number]?.requestsAlone -= 1
            return nil
        }
        let candidates = (asking[table.outline] ?? []).suffix(Self.maxComparisons).filter {
            tables[$0]?.membership.lastHeader == table.membership.lastHeader
        }
        guard let same = candidates.first(where: { tables[$0]?.membership.hasSameFuture(as: table.membership) == true })
        else {
            if !candidates.isEmpty { tables[number]?.requestsAlone = Self.requestsBetweenComparisons }
            return nil
        }
        _ = removeTable(number)
        tables[same]?.listeners.formUnion(table.listeners)
        for listener in table.listeners { tableOfListener[listener] = same }
        return same
    }

    /// Keeps the table of the listeners that stay behind, if there is room for it.
    private mutating func keep(_ behind: Table?) {
        guard let behind else { return }
        guard !hasRoom(for: behind) else { return insert(behind) }
        for listener in behind.listeners { tableOfListener[listener] = nil }
    }

    private func hasRoom(for table: Table) -> Bool { entries + table.membership.size <= maxEntries }

    private mutating func insert(_ table: Table) {
        let number = nextNumber()
        for listener in table.listeners { tableOfListener[listener] = number }
        store(table, as: number)
    }

    private mutating func store(_ table: Table, as number: Int) {
        tables[number] = table
        entries += table.membership.size
    }

    private mutating func removeTable(_ number: Int) -> Table? {
        stopAsking(number)
        let table = tables.removeValue(forKey: number)
        entries -= table?.membership.size ?? 0
        return table
    }

    private mutating func stopAsking(_ number: Int) {
        guard tables[number]?.waiting != nil, let outline = tables[number]?.outline else { return }
        asking[outline]?.removeAll { $0 == number }
        if asking[outline]?.isEmpty == true { asking[outline] = nil }
    }

    private mutating func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }
}
