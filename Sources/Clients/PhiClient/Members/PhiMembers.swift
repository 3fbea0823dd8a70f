import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiInvitations
import PhiZeroMQ
import Synchronization

/// The living members of a fleet: who joins, and who is lost.
///
/// ```swift
/// for try await change in PhiMembers(group: "workers") {
///     if case .joined(let member) = change { pool.insert(member) }
///     if case .lost(let member, _) = change { requeue(member) }
/// }
/// ```
///
/// The present members join first. Each member whose life ends is lost once, before its successor joins. No member is lost merely
/// because the detector is away. The loop ends when its task is cancelled.
public final class PhiMembers: AsyncSequence, Sendable {
    /// What the loop receives.
    public typealias Element = MemberChange

    private struct View {
        var members: Set<Member> = []
        var stale: String? = "The members have not been read yet."
    }
    private let detectors: [Endpoint]
    private let group: String?
    private let labels: [String: String]
    private let level: String?
    private let view = Mutex(View())

    /// - Parameters:
    ///   - detectors: Where the detector answers requests, or each detector of a cluster. By default they are found as by
    ///     `Endpoint.ofAllDetectors(_:)`.
    ///   - group: Only the nodes of this group.
    ///   - labels: Only the nodes with all of these labels.
    ///   - level: The level whose suspicion ends a membership; by default the first one.
    public init(
        at detectors: [Endpoint] = [], group: String? = nil, labels: [String: String] = [:], level: String? = nil
    ) {
        self.detectors = detectors
        self.group = group
        self.labels = labels
        self.level = level
    }

    /// The members after the changes that the loop has received. Any task may read it. Each loop needs its own `PhiMembers`.
    public var present: Set<Member> { view.withLock { $0.members } }

    /// Why `present` may be out of date; nil if it is up to date.
    public var stale: String? { view.withLock { $0.stale } }

    public func makeAsyncIterator() -> AsyncIterator {
        view.withLock { $0 = View() }
        return AsyncIterator(members: self)
    }

    /// Makes the view stale however its loop ends, also by `break` or by an error.
    private final class RunningLoop: Sendable {
        private let members: PhiMembers
        init(over members: PhiMembers) { self.members = members }
        deinit { members.note(.stale("The loop has ended.")) }
    }

    /// Connects at the first call of `next`.
    public struct AsyncIterator: AsyncIteratorProtocol {
        private let members: PhiMembers
        private var reader: ResourceThread<MemberSubscriber>?
        private var batch: ArraySlice<MemberChange> = []
        private var loop: RunningLoop?

        fileprivate init(members: PhiMembers) {
            self.members = members
            loop = RunningLoop(over: members)
        }

        /// - Returns: Nil once the task is cancelled.
        /// - Throws: `ControlError` if the detector has no such level, or forbids the request. Also if a
        ///   name, an endpoint, or the invitation is invalid.
        public mutating func next() async throws -> MemberChange? {
            while loop != nil, !Task.isCancelled {
                if let change = batch.popFirst() {
                    members.note(change)
                    return change
                }
                let reader = try self.reader ?? members.connect()
                self.reader = reader
                do { batch = try await reader.run { try $0.next()[...] } ?? [] } catch is CancellationError {}
            }
            // The thread ends with its last reference, and closes the connection.
            reader = nil
            loop = nil
            return nil
        }
    }

    private func connect() throws -> ResourceThread<MemberSubscriber> {
        if let group { _ = try PolicyScope(groupNamed: group) }
        let selection = NodeSelection(
            groups: group.map { [NameList.escaping($0)] } ?? [],
            labels: labels.map { LabelPattern(name: $0, value: $1.contains("=") ? $1 : NameList.escaping($1)) })
        let search = DetectorSearch(for: .control, note: printWarning)
        let subscriber = try MemberSubscriber(
            Membership(of: selection, level: level),
            at: detectors.isEmpty ? Endpoint.ofAllDetectors(.control) : search.connections(given: detectors))
        return try ResourceThread(name: "phi-members", owning: subscriber, until: WakeUp())
    }

    private func note(_ change: MemberChange) {
        view.withLock { view in
            switch change {
            case .joined(let member), .updated(let member): view.members.update(with: member)
            case .lost(let member, _): view.members.remove(member)
            case .live: view.stale = nil
            case .stale(let reason): view.stale = reason
            }
        }
    }
}
