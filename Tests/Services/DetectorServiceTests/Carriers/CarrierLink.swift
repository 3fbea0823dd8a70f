import PhiAccrual
import PhiEvents

@testable import PhiHeartbeatRelay
@testable import WholeServiceTests

/// A relay, a prober, or a program with its own nodes, with its connection to the detector. Times are nanoseconds.
final class CarrierLink {
    enum Role { case relay, prober, program }
    enum Fault: CaseIterable {
        /// The process is killed, and its connection closes.
        case kill
        /// Its host disappears with all that the process has kept.
        case powerLoss
        case freeze
        /// Its link passes nothing.
        case cut
    }
    struct Delivery {
        let node: CarriedNode
        let frame: CarriedNode.Frame
    }

    /// After this time without an answer, a sender gives its connection up.
    private static let patience = Int64.seconds(10)
    /// When the detector's system gives a dead connection up.
    private static let keepalive = Int64.seconds(60)

    let address: String
    var nodes: [CarriedNode]
    let role: Role
    private(set) var fault: (kind: Fault, since: Int64)?
    /// The connection that the sender believes to have.
    private(set) var connection: SimulatedConnection?
    private var abandoned: [(id: SimulatedConnection, closesAt: Int64)] = []
    private var inFlight: [Delivery] = []
    private var subscription = RelayedSubscription()
    /// As the XSUB socket counts them.
    private var subscriptions = 0
    private var reports = UnconfirmedReports()
    private var keptPings: [[UInt8]: Delivery] = [:]

    init(address: String, nodes: [CarriedNode], role: Role) {
        self.address = address
        self.nodes = nodes
        self.role = role
    }

    var isRelay: Bool { role == .relay }

    func begin(_ kind: Fault, at now: Int64) {
        fault = (kind, now)
        guard kind == .kill || kind == .powerLoss else { return }
        abandonConnection(closingAt: kind == .kill ? now : now + Self.keepalive)
        subscription = RelayedSubscription()
        subscriptions = 0
        reports = UnconfirmedReports()
    }

    func endFault() { fault = nil }

    func noteEndOfDetector() {
        // Over a link that is cut, no one learns of that. The connection is reset when the link is back.
        abandonConnection(closingAt: .max)
        abandoned = []
    }

    private func abandonConnection(closingAt instant: Int64) {
        if let id = connection.take() { abandoned.append((id, instant)) }
        inFlight = []
    }

    /// - Parameter open: Makes a connection; nil if the detector is away.
    /// - Returns: What reaches the detector through `connection`, and the connections that it sees close.
    func step(at now: Int64, random: inout SplitMix64, open: () -> SimulatedConnection?) -> (
        deliveries: [Delivery], closed: [SimulatedConnection]
    ) {
        if let fault, now - fault.since > Self.patience { abandonConnection(closingAt: fault.since + Self.keepalive) }
        if fault == nil, connection == nil, let id = open() { connect(id, at: now) }
        let runs = fault == nil || fault?.kind == .cut
        if runs, isRelay { relaySubscription(at: now, random: &random) }
        let isWanted = runs && (isRelay ? subscriptions > 0 : connection != nil)
        for node in nodes {
            for frame in node.frames(at: now, isWanted: isWanted) {
                forward(Delivery(node: node, frame: frame), at: now)
            }
        }
        let closed = abandoned.filter { $0.closesAt <= now }.map(\.id)
        abandoned.removeAll { $0.closesAt <= now }
        guard fault == nil, connection != nil else { return ([], closed) }
        reports.noteAnswer(of: 0, toAllSentUntil: Instant(nanoseconds: now))
        return (exchange(&inFlight, with: []), closed)
    }

    private func connect(_ id: SimulatedConnection, at now: Int64) {
        connection = id
        if !isRelay { for node in nodes { node.noteSubscription(at: now) } }
        subscription.noteSubscriptionOfDetector()
        reports.noteNewConnection(to: 0)
        var missing: [Delivery] = []
        reports.sendMissing(to: 0, at: Instant(nanoseconds: now)) { frame, _ in
            missing += [keptPings[frame]].compactMap(\.self)
            return true
        }
        inFlight = missing
    }

    private func relaySubscription(at now: Int64, random: inout SplitMix64) {
        for message in subscription.dequeueMessages(
            hasDetector: connection != nil, at: Instant(nanoseconds: now))
        {
            let isNew = message == RelayedSubscription.subscription
            for node in nodes where isNew {
                // After a start of the relay, its nodes must connect again.
                node.noteSubscription(
                    at: now + (subscriptions == 0 ? .random(in: 0...(.seconds(1)), using: &random) : 0))
            }
            subscriptions += isNew ? 1 : -1
        }
    }

    private func forward(_ delivery: Delivery, at now: Int64) {
        if connection != nil { inFlight.append(delivery) }
        guard isRelay, case .ping(let ping) = delivery.frame, let frame = ping.frames.last else { return }
        keptPings[frame] = delivery
        _ = reports.append(frame, of: ping.node.key)
        if connection != nil { reports.noteSent(to: 0, at: Instant(nanoseconds: now)) }
    }
}
