import Testing

@testable import PhiDetectorHTTP

@Suite struct `A request that the detector does not answer in time` {
    @Test func `gets 503, and so does one that waits behind it`() async throws {
        let lane = RequestLane(capacity: 2, timeLimit: .milliseconds(1))
        let (end, ending) = AsyncStream<Void>.makeStream()
        defer { ending.finish() }
        for _ in 0..<2 {
            let failure = await #expect(throws: Failure.self) { try await lane.run { for await _ in end {} } }
            #expect(failure?.status == .serviceUnavailable)
        }
    }

    @Test func `keeps no request from a lane that is free again`() async throws {
        let lane = RequestLane(capacity: 1, timeLimit: .seconds(600))
        for number in 0..<3 { #expect(try await lane.run { number } == number) }
    }
}
