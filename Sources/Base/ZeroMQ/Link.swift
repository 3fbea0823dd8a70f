import PhiPlatform

/// The connection to one endpoint: which address to try next, and when. It owns no socket and no clock.
struct Link {
    typealias Instant = ContinuousClock.Instant
    enum State {
        /// libzmq makes no attempt.
        case down
        case connecting, connected
    }
    let endpoint: Endpoint
    /// Nil if the endpoint needs no lookup.
    let name: String?
    /// Whether libzmq makes a single attempt each time. It cannot go on to another address of a name. And for a server of CURVE, it
    /// would apply a late answer of the ZAP handler to the next peer at this endpoint.
    let retriesItself: Bool
    private(set) var state = State.down
    /// What libzmq was given, and still knows.
    private(set) var current: Endpoint?
    /// When to make the next attempt.
    private(set) var due: Instant?
    /// Whether all addresses were tried at least once without success.
    private(set) var hasFailed = false

    private var addresses: [Endpoint]
    /// In the present round through the addresses.
    private var tried: Set<Endpoint> = []
    /// The address that worked last. It is tried first.
    private var preferred: Endpoint?
    /// Between this round and the next.
    private var pause = Self.minPause
    private var lookup: (question: NameLookup, began: Instant)?
    private var needsLookup: Bool
    private var earliestLookup: Instant

    private static let minPause: Duration = .milliseconds(100)
    private static let maxPause: Duration = .milliseconds(Socket.maxReconnectInterval)
    private static let lookupInterval: Duration = .seconds(1)
    /// If libzmq announces no retry within this time after a closing, it has given up.
    private static let retryTimeout: Duration = .seconds(1)

    init(to endpoint: Endpoint, at now: Instant) {
        (self.endpoint, name) = (endpoint, endpoint.hostName)
        retriesItself = name != nil || endpoint.security.hasKeys && endpoint.security.serverKey == nil
        (addresses, due) = name == nil ? ([endpoint], now) : ([], nil)
        (needsLookup, earliestLookup) = (name != nil, now)
    }

    var hasAddress: Bool { !addresses.isEmpty }

    // MARK: Attempts

    /// Applies an event of the address that is `current`.
    mutating func note(_ event: Monitor.Events, at now: Instant) {
        switch event {
        case .connected: (state, due) = (.connected, nil)
        case .handshakeSucceeded: (preferred, tried, pause) = (current, Set(addresses), Self.minPause)
        case .disconnected where retriesItself, .connectRetried where retriesItself:
            // A closing is followed by the announcement of a retry.
            if state != .down { fail(at: now) }
        case .disconnected: (state, due, hasFailed) = (.down, now + Self.retryTimeout, true)
        case .connectRetried: (state, due, hasFailed) = (.connecting, nil, true)
        default: break
        }
    }

    /// The present attempt is over. The next address follows at once, and the next round after a pause.
    mutating func fail(at now: Instant) {
        (state, due, needsLookup) = (.down, now, name != nil)
        guard tried.isSuperset(of: addresses) else { return }
        // With jitter, so that the nodes of a detector do not all return at once.
        due = now + pause + Self.minPause * Double.random(in: 0..<1)
        (tried, pause, hasFailed) = ([], min(pause * 2, Self.maxPause), true)
    }

    /// Gives up the present connection or attempt, and begins anew.
    mutating func restart(at now: Instant) {
        (state, due, tried, needsLookup) = (.down, now, [], name != nil)
    }

    /// Returns the address that libzmq is to forget.
    mutating func release() -> Endpoint? { current.take() }

    /// Returns the address of the attempt that is due; nil if the name has none.
    mutating func nextAddress() -> Endpoint? {
        due = nil
        if tried.isSuperset(of: addresses) { tried = [] }
        let untried = addresses.filter { !tried.contains($0) }
        guard let next = untried.first(where: { $0 == preferred }) ?? untried.first else { return nil }
        tried.insert(next)
        return next
    }

    /// libzmq was given the address.
    mutating func began(_ address: Endpoint) {
        // Only these transports report their connections.
        (current, state) = (address, ["tcp", "ipc"].contains(address.transport) ? .connecting : .connected)
    }

    // MARK: Lookups

    /// Asks for the addresses of the name after each failure, and applies the answer. The addresses that are known stay in use
    /// meanwhile, and if the resolver cannot find out.
    mutating func lookUp(at now: Instant, with start: (String) -> NameLookup) {
        if let name, lookup == nil, needsLookup, now >= earliestLookup {
            (lookup, needsLookup) = ((start(name), now), false)
        }
        guard let answer = lookup?.question.answer else { return }
        (lookup, earliestLookup) = (nil, now + Self.lookupInterval)
        if case .addresses(let numeric) = answer {
            let found = numeric.map(endpoint.at)
            let isChanged = Set(found) != Set(addresses)
            addresses = found
            // A connection that works stays, and so does an attempt at an address that is still valid.
            if isChanged, state == .down || state == .connecting && !found.contains(where: { $0 == current }) {
                (state, due) = (.down, now)
            }
        }
        if addresses.isEmpty, state != .connected { (needsLookup, hasFailed) = (true, true) }
    }

    /// When `lookUp` has something to do. An open question is polled, ever less often: that needs no file descriptor.
    func nextLookup(after now: Instant) -> Instant? {
        guard let lookup else { return needsLookup ? earliestLookup : nil }
        return now + min(max((now - lookup.began) / 4, .milliseconds(1)), .milliseconds(100))
    }
}
