import PhiAccrual
import PhiHeartbeatFormat
import PhiProbes
import PhiTestSupport
import Testing

struct `A gRPC health check` {
    private func outcome(_ body: [UInt8], _ headers: [String] = ["grpc-status: 0\r\n"]) -> ProbeOutcome {
        var answer = GRPCAnswer()
        answer.body = body
        for line in ["HTTP/2 200 \r\n", "\r\n"] + headers { answer.read(header: line) }
        return answer.outcome(status: 200)
    }
    private func framed(_ message: [UInt8]) -> [UInt8] { [0, 0, 0, 0, UInt8(message.count)] + message }

    @Test func `names its service`() {
        var check = GRPCCheck(port: 1)
        #expect(check.request == framed([]))
        check.service = "ab"
        #expect(check.request == framed([0x0A, 2, 97, 98]))
        check.service = String(repeating: "a", count: 300)
        #expect(check.request.starts(with: [0, 0, 0, 1, 47, 0x0A, 0xAC, 2, 97]) && check.request.count == 308)
    }

    @Test func `succeeds only if the server is serving`() {
        #expect(outcome(framed([8, 1])) == .success())
        #expect(outcome(framed([0x12, 2, 8, 2, 8, 1, 0x1D, 0, 0, 0, 0])) == .success(), "with other fields")
        #expect(outcome(framed([8, 2])) == .failure("gRPC status NOT_SERVING"))
        #expect(outcome(framed([])) == .failure("gRPC status UNKNOWN"))
        #expect(outcome(framed([8, 1]), []) == .failure("the answer is not gRPC: HTTP status 200"))
        #expect(
            outcome([], ["grpc-status: 5\r\n", "grpc-message: no%20such%1B\r\n"])
                == .failure("gRPC error NOT_FOUND: no such\\u{1b}"))
        #expect(outcome(framed([8, 1]), ["grpc-status: -1"]) == .failure("gRPC error -1"))
    }

    @Test func `fails for an answer that is cut or random`() {
        let whole = framed([8, 1])
        for length in 0..<whole.count { #expect(!outcome(Array(whole[..<length])).isSuccess) }
        var random = SplitMix64(seed: 1)
        for _ in 0..<2000 {
            let message = (0..<random.next() % 20).map { _ in UInt8.random(in: 2...255, using: &random) }
            #expect(!outcome(framed(message)).isSuccess)
        }
    }
}

struct `The reason of a failure` {
    @Test(arguments: ["status 503", String(repeating: "\"é\n", count: 500)])
    func `fits into a frame that is no heartbeat`(text: String) throws {
        let name = String(repeating: "n", count: 64)
        let reason = FailureReason(text, of: try NodeIdentity(group: name, name: name))
        #expect(reason.text.utf8.count <= FailureReason.maxBytes && !reason.text.contains("\n"))
        let frame = reason.frame
        #expect(frame.withUnsafeBytes { SideFrame(decoding: $0).flatMap(FailureReason.init) } == reason)
        #expect(throws: MalformedHeartbeat.unknownFlags) { try frame.withUnsafeBytes { try HeartbeatFrame.decode($0) } }
        for length in 0..<frame.count {
            #expect(frame[..<length].withUnsafeBytes { SideFrame(decoding: $0).flatMap(FailureReason.init) } == nil)
        }
    }
}
