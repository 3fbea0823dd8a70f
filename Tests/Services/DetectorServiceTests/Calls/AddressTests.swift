import PhiAccrual
import PhiClient
import PhiEvents
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `The address in a transition` {
    @Test(
        arguments: [
            ("10.0.0.5", false, "10.0.0.5"), ("::ffff:10.0.0.5", false, "10.0.0.5"), ("127.0.0.1", true, "127.0.0.1"),
            ("127.0.0.1", false, nil), ("::ffff:127.0.0.9", false, nil), ("::1", false, nil),
        ] as [(String, Bool, String?)])
    func `is that of the caller, unless that is a node on loopback`(caller: String, isProxy: Bool, host: String?) throws
    {
        let world = try VirtualStage()
        let node = try NodeAnnouncement(identity: NodeIdentity(group: "edge", name: "a"), labels: ["address": "x"])
        var call = HeartbeatCall(of: node, interval: 1_000_000_000)
        call.address = caller
        call.isForwarded = isProxy
        for _ in 0..<5 {
            try world.call(call)
            try world.run(for: .seconds(1))
        }
        try world.run(for: .seconds(30))
        let transitions = try world.newEvents().transitions(of: "a")
        #expect(transitions.contains { $0.to == .trusted } && transitions.contains { $0.to == .suspected })
        let expected = host.map { SharedAddress($0, isProxy: isProxy) }
        for transition in transitions {
            #expect(SharedAddress(transition) == expected)
            #expect(SharedAddress(StoredEvent(.transition(transition))) == expected)
        }
    }

    @Test(
        arguments: [
            ("https://Shop.example:443/a://b:1", "shop.example"), ("tcp://10.0.0.5:22", "10.0.0.5"),
            ("grpc://[fd00::5]:50/x", "fd00::5"), ("exec /usr/a:b/check", nil), ("exec check", nil),
        ] as [(String, String?)])
    func `is the host of a probed target`(target: String, host: String?) {
        #expect(NodeAddresses.host(ofTarget: target) == host)
    }
}
