import PhiAccrual
import PhiEventLoop
import PhiRoles
import PhiZeroMQ
import Testing

@testable import PhiReceivingService

@Suite struct `A service with keys` {
    @Test func `does not start if a stranger is admitted`() throws {
        let context = try Context()
        let handler = try Socket(.reply, in: context)
        try handler.bind(to: "inproc://zeromq.zap.01")
        let stopping = try WakeUp()
        let thread = try ServiceThread(name: "careless", owning: handler, until: stopping) { handler in
            var loop = EventLoop(until: stopping)
            loop.add(handler)
            while !loop.isStopped {
                if let request = try handler.receiveMultipart() {
                    try handler.send([request[0], request[1], Array("200".utf8), [], [], []])
                }
                try loop.wait(until: nil)
            }
        }
        defer { thread.stop() }
        #expect(throws: InvalidSecurity.self) {
            try Authenticator.proveRefusal(of: CurveSecretKey(), by: CurveSecretKey(), in: context)
        }
    }

    @Test func `reports each address once a minute with a count, and only so many addresses`() {
        var throttle = Throttle()
        let start = Instant(nanoseconds: 0)
        #expect([0, 1, 59, 60, 61].map { throttle.pass("a", at: start + .seconds($0)) } == [1, nil, nil, 3, nil])
        #expect(
            (0..<10_000).compactMap { throttle.pass("\($0)", at: start + .seconds(61)) }.count == Throttle.maxSources)
        #expect(throttle.pass("b", at: start + .seconds(200)) == 1)
    }
}
