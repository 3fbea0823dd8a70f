import PhiEventLoop
import PhiPlatform
import PhiSocketTestSupport
import Testing

@testable import PhiZeroMQ

private var hasIPv6: Bool {
    let descriptor = InternetAddress.ipv6(isLoopback: true).openListener(port: 0, backlog: 1).descriptor
    return descriptor >= 0 && close(descriptor) == 0
}

/// A subscriber that binds.
private final class Peer {
    let socket: Socket
    let bound: Endpoint
    var port: UInt16 { bound.port ?? 0 }

    init(at endpoint: Endpoint) throws {
        let socket = try Socket(.subscribe, in: Context())
        try socket.subscribe(to: [])
        bound = try socket.bind(to: endpoint)
        self.socket = socket
    }
}

/// A publisher with a connector.
private final class Client {
    private let socket: Socket
    let connector: Connector

    init(to endpoints: [Endpoint], lookUp: @escaping (String) -> NameLookup = NameLookup.start) throws {
        let context = try Context()
        let socket = try Socket.bestEffortPublisher(queue: 16, in: context)
        connector = try Connector(of: socket, to: endpoints, monitoring: .always, in: context, lookUp: lookUp)
        self.socket = socket
    }

    /// Publishes until the peer receives something. Returns the address that the peer sees.
    @discardableResult func reach(_ peer: Peer) throws -> String? {
        var poller = Poller()
        poller.add(connector)
        poller.add(peer.socket)
        let end = ContinuousClock.now + .milliseconds(eventTimeout)
        while .now < end {
            try connector.advance(socket)
            try socket.send([7])
            var address: String?
            if try peer.socket.receiveMultipart(maximumFrames: 1, from: &address) != nil { return address }
            try poller.wait(timeoutMilliseconds: 10)
        }
        throw TimedOut()
    }
}

@Suite(.enabled(if: hasIPv6, "needs the address ::1")) struct `A socket with IPv6` {
    @Test(arguments: ["[::1]", "[0:0::1]", "localhost"]) func `reaches a peer at its loopback address`(host: String)
        throws
    {
        let peer = try Peer(at: "tcp://[::1]:*")
        #expect(try Client(to: ["tcp://\(host):\(peer.port)"]).reach(peer) == "::1")
    }

    @Test(arguments: ["localhost", "*"], ["127.0.0.1", "::1"])
    func `accepts both families, and sees each peer's own address`(host: String, address: String) throws {
        let peer = try Peer(at: Endpoint("tcp://\(host):*", security: host == "*" ? .insecure : .localOnly))
        #expect(try Client(to: [peer.bound.at(address)]).reach(peer) == address)
    }

    @Test func `binds nothing if one of the addresses of localhost is in use`() throws {
        let other = try Peer(at: "tcp://[::1]:*")
        let error = #expect(throws: ZeroMQError.self) { try Peer(at: "tcp://localhost:\(other.port)") }
        #expect(error?.description == "cannot bind tcp://localhost:\(other.port): the address is already in use")
    }

    @Test func `binds both families again after a reset`() {
        let bound: Endpoint = "tcp://127.0.0.1:7710"
        #expect(Endpoint("tcp://localhost:*").rebinding(bound) == "tcp://localhost:7710")
        #expect(Endpoint("tcp://127.0.0.1:*").rebinding(bound) == bound)
    }
}

@Suite struct `A connector` {
    @Test func `serves other endpoints, and ends, while a name has no answer`() throws {
        let peer = try Peer(at: "tcp://localhost:*")
        let client = try Client(to: [Endpoint("tcp://silent.test:1", security: .insecure), peer.bound]) { _ in
            NameLookup()
        }
        try client.reach(peer)
        #expect(client.connector.connectedCount == 1)
    }

    @Test func `follows a name to its new address`() throws {
        var peer = try Peer(at: "tcp://127.0.0.1:*")
        var address = "127.0.0.1"
        let client = try Client(to: [Endpoint("tcp://moving.test:\(peer.port)", security: .insecure)]) { _ in
            NameLookup(answer: .addresses([address]))
        }
        try client.reach(peer)
        address = "127.0.0.2"
        peer = try Peer(at: "tcp://127.0.0.2:\(peer.port)")
        try client.reach(peer)
    }

    @Test func `passes over the addresses of a name at which no peer listens`() throws {
        let peer = try Peer(at: "tcp://127.0.0.1:*")
        let client = try Client(to: [Endpoint("tcp://many.test:\(peer.port)", security: .insecure)]) { _ in
            NameLookup(answer: .addresses(["127.0.0.3", "::1", "127.0.0.1"]))
        }
        try client.reach(peer)
    }

    @Test(arguments: [
        ("tcp://detector:1", "needs keys"), ("tcp://localhost.test:1", "needs keys"), ("tcp://[::2]:1", "needs keys"),
        ("tcp://localhost:*", "not an endpoint"), ("tcp://a b:1", "not an endpoint"),
        ("tcp://[::g]:1", "not an endpoint"), ("tcp://localhost:99999", "not an endpoint"),
    ])
    func `refuses an endpoint before it looks anything up`(address: String, reason: String) {
        let error = #expect(throws: ZeroMQError.self) {
            try Client(to: [Endpoint(address)]) { _ in
                Issue.record("a lookup began")
                return NameLookup()
            }
        }
        #expect(error?.description.contains(reason) == true)
    }
}

@Suite struct `A link to a name` {
    private let start = ContinuousClock.now
    private func link(to addresses: String...) -> Link {
        var link = Link(to: "tcp://name:1", at: start)
        link.lookUp(at: start) { _ in NameLookup(answer: .addresses(addresses)) }
        return link
    }
    private func attempt(_ link: inout Link, _ events: Monitor.Events...) -> Endpoint? {
        guard let address = link.nextAddress() else { return nil }
        link.began(address)
        for event in events { link.note(event, at: start) }
        return address
    }

    @Test func `tries its addresses without a pause, and all again within a second`() throws {
        var link = link(to: "10.0.0.1", "::2")
        for _ in 0..<20 {
            #expect(attempt(&link, .connectRetried) == "tcp://10.0.0.1:1" && link.due == start)
            #expect(attempt(&link, .connectRetried) == "tcp://[::2]:1")
            #expect((Duration.milliseconds(100) ... .milliseconds(800)).contains(try #require(link.due) - start))
        }
    }

    @Test func `returns to the address that worked`() {
        var link = link(to: "10.0.0.1", "::2")
        _ = attempt(&link, .connectRetried)
        _ = attempt(&link, .connected, .handshakeSucceeded, .disconnected, .connectRetried)
        #expect(attempt(&link) == "tcp://[::2]:1")
    }

    @Test(arguments: [nil, .unavailable, .addresses([])] as [NameLookup.Answer?])
    func `keeps its addresses unless the name is gone`(answer: NameLookup.Answer?) {
        var link = link(to: "10.0.0.1")
        _ = attempt(&link, .connectRetried)
        link.lookUp(at: start + .seconds(1)) { _ in NameLookup(answer: answer) }
        #expect((attempt(&link) == nil) == (answer == .addresses([])))
    }

    @Test func `asks once a second while it fails, and never while it works`() {
        for isWorking in [false, true] {
            var (link, questions) = (link(to: "10.0.0.1"), 0)
            if isWorking { _ = attempt(&link, .connected) }
            for step in 1...100 {
                if !isWorking { _ = attempt(&link, .connectRetried) }
                link.lookUp(at: start + .milliseconds(100 * step)) { _ in
                    questions += 1
                    return NameLookup(answer: .unavailable)
                }
            }
            #expect(questions == (isWorking ? 0 : 10))
        }
    }
}
