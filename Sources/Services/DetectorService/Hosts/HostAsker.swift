import PhiAccrual
import PhiEvents
import PhiPlatform
import PhiZeroMQ

/// Runs a `HostInquiry` on the connection of each node that is suspected for its silence, and of each carrier that falls silent.
///
/// It only reads the detector, and does nothing while no node is suspected.
struct HostAsker {
    typealias ConnectionID = Connections.ConnectionID

    /// What waits for the answer about a connection.
    private struct Question {
        let subject: HostNotice.Subject
        /// Nil for a carrier.
        let key: NodeKey?
        let askedAt: Instant
        var wasToldOfSilence = false
    }
    private struct Entry {
        let connection: BorrowedConnection
        var inquiry: HostInquiry
        var questions: [Question] = []
        /// Until then it counts against `maxConnections`, even if its inquiry is over.
        let keptUntil: Instant

        var due: Instant { inquiry.nextLook ?? keptUntil }
    }

    /// In a mass failure, further connections are not asked.
    private static let maxConnections = 100
    private static let minStay = Duration.seconds(10)
    /// One program may send for any number of nodes.
    private static let maxQuestionsPerConnection = 16
    /// libzmq reports a closing before it frees the descriptor. So if a descriptor had become another connection when it was borrowed,
    /// the table of connections shows that in a later turn, before any option is changed.
    private static let delay = Duration.milliseconds(50)

    private var entries: [ConnectionID: Entry] = [:]
    /// When to call `proceed`; nil if there is nothing to do.
    private(set) var due: Instant?

    /// Begins the inquiries that these events call for.
    mutating func note(_ events: [Event], in detection: borrowing Detection, at now: Instant) {
        let connections = detection.connections
        for event in events where entries.count < Self.maxConnections {
            switch event {
            case .transition(let change) where change.isSuspicionForSilence:
                let key = NodeKey(of: change.node)
                guard let id = connections.connection(of: key), !connections.carriers.contains(id) else { continue }
                add(Question(subject: .node(change.node), key: key, askedAt: now), about: id)
            case .carrier(let change) where change.isSilent:
                guard let id = connections.connection(of: change.carrier, in: detection.fleet) else { continue }
                add(Question(subject: .carrier(change.carrier), key: nil, askedAt: now), about: id)
            default: break
            }
        }
    }

    private mutating func add(_ question: Question, about id: ConnectionID) {
        guard entries[id]?.questions.count ?? 0 < Self.maxQuestionsPerConnection,
            let connection = BorrowedConnection(id.descriptor),
            let schedule = HeartbeatSockets.liveness(ofSocket: id.socket).keepalive
        else { return }
        let now = question.askedAt
        if entries[id]?.connection != connection {
            entries[id] = Entry(connection: connection, inquiry: HostInquiry(schedule), keptUntil: now + Self.minStay)
        }
        entries[id]?.questions.removeAll { $0.subject == question.subject }
        entries[id]?.questions.append(question)
        entries[id]?.inquiry.begin(at: now + Self.delay)
        due = min(due ?? .never, now + Self.delay)
    }

    /// Looks at the connections that are due.
    ///
    /// - Parameter detection: It must have all closings that libzmq had reported when this turn began.
    /// - Returns: What machines have answered.
    mutating func proceed(in detection: borrowing Detection, at now: Instant) -> [Detection.Input] {
        let connections = detection.connections
        var found: [Detection.Input] = []
        for (id, former) in entries where former.due <= now {
            var entry = former
            entry.questions.removeAll { !Self.isOpen($0, at: id, connections, in: detection.fleet, at: now) }
            let step = entry.inquiry.look(entry.connection.read(), isWanted: !entry.questions.isEmpty, at: now)
            if let options = step.options { entry.connection.apply(options) }
            if let answers = step.answers {
                for question in entry.questions where answers || !question.wasToldOfSilence {
                    let isShared = question.key.map { !connections.hasOwnConnection($0) } ?? false
                    let notice = HostNotice(
                        about: question.subject, address: entry.connection.peer, answers: answers, isShared: isShared)
                    found.append(.host(notice, carrying: connections.nodes(at: id)))
                }
                // A silent machine may still answer later.
                for index in entry.questions.indices { entry.questions[index].wasToldOfSilence = true }
            }
            if step.answers == true || entry.inquiry.nextLook == nil { entry.questions = [] }
            entries[id] = entry.due > now ? entry : nil
        }
        due = entries.values.lazy.map(\.due).min()
        return found
    }

    /// Whether the subject is still in the same silence, on the same connection.
    private static func isOpen(
        _ question: Question, at id: ConnectionID, _ connections: Connections, in fleet: borrowing WatchedFleet,
        at now: Instant
    ) -> Bool {
        if case .carrier(let carrier) = question.subject {
            guard fleet.detector.silentCarriers.contains(carrier) else { return false }
            return connections.connection(of: carrier, in: fleet) == id
        }
        guard let key = question.key, connections.isKnown(key, at: id),
            let status = fleet.detector.status(of: key, at: now)
        else { return false }
        return status.levels[0].verdict == .suspected && status.isSilent(since: question.askedAt)
    }
}

extension Transition {
    /// If heartbeats arrive and are discarded, the process does not hang, and the suspicion has a better reason already.
    fileprivate var isSuspicionForSilence: Bool {
        level == 0 && to == .suspected && evidence.cause == .timeout && run == nil && evidence.disconnected == nil
            && evidence.discarded == nil
    }
}

extension Connections {
    /// Nil if the carrier has no open connection.
    fileprivate func connection(of carrier: Carrier, in fleet: borrowing WatchedFleet) -> ConnectionID? {
        fleet.detector.inspector.connection(of: carrier).flatMap(carriers.connection(numbered:))
    }
}
