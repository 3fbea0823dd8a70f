import PhiAccrual
import PhiTestSupport

/// Nodes that are heard once a second. Their timeouts are 57 intervals, so that only closed connections matter before.
struct ConnectedNodes {
    var watch: Watch
    private var sequences: [String: UInt32] = [:]
    private(set) var now: Int64 = 0

    init(
        _ names: [String], groups: [String: String] = [:], levels: [Level] = [.suspect()], floor: Double = 10,
        onClose: TimeoutBound = .intervals(2), recovery: RecoveryRule = .init(), hold: HoldRule? = nil
    ) {
        watch = Watch(levels: levels, model: .init(window: 50, floor: floor), recovery: recovery, hold: hold)
        var rules = watch.detector.configuration.rules
        rules.all.onClose = onClose
        apply(.rules(rules, at: Instant(nanoseconds: 0)))
        for name in names { watch.announce(name, group: groups[name] ?? "lab", at: 0) }
        live(seconds: 20, names)
    }
    init(_ count: Int, hold: HoldRule? = nil, floor: Double = 10) {
        self.init((0..<count).map(String.init), floor: floor, hold: hold)
    }

    /// Advances by some seconds in which these nodes are heard. The last heartbeats arrive at `now`.
    @discardableResult
    mutating func live(seconds: Int, _ names: [String]) -> [Emitted] {
        var emitted: [Emitted] = []
        for _ in 0..<seconds {
            now += .seconds(1)
            emitted += watch.advanceIdeally(before: now)
            for name in names { emitted += receive(name, at: now) }
        }
        return emitted
    }
    /// A heartbeat with the next number.
    mutating func receive(_ name: String, incarnation: UInt32 = 1, at instant: Int64) -> [Emitted] {
        sequences[name, default: 0] += 1
        now = instant
        return watch.receive(
            name, sequences[name] ?? 0, incarnation: incarnation, announcing: .seconds(1), at: instant)
    }
    @discardableResult
    mutating func close(
        _ names: String..., at instant: Int64, isShared: Bool = false, peer: UInt64? = nil, isReliable: Bool = true
    ) -> [Emitted] {
        let connection = ClosedConnection(
            nodes: names.map { .named($0) }, isShared: isShared, peer: peer, isReliable: isReliable)
        return apply(.closing(connection, at: Instant(nanoseconds: instant)))
    }
    /// These nodes are heard through one relay.
    mutating func carry(_ names: [String]) {
        let since = Instant(nanoseconds: now)
        let relay = CarrierConnection(id: 1, carrier: Carrier(keyName: nil, address: "10.0.0.5"), since: since)
        apply(.carrier(.carried(names.map { .named($0) }, by: relay), at: since))
    }
    @discardableResult
    mutating func apply(_ input: DetectorInput) -> [Emitted] {
        var events: [Event] = []
        watch.detector.apply(input, into: &events)
        return events.emitted
    }

    /// Nodes that are suspected within 50 s from now if no node is heard.
    var suspected: Set<String> {
        var watch = watch
        return Set(
            watch.advanceIdeally(before: now + .seconds(50)).compactMap { emitted in
                if case .change(let name, _, _, .suspected, _) = emitted { name } else { nil }
            })
    }
}
