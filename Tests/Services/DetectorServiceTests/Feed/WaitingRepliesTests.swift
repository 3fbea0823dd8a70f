import PhiZeroMQ
import Testing

@testable import PhiDetectorService

@Suite struct `Replies to a client that does not read` {
    private func reply(to client: UInt8, _ number: UInt8, size: Int = 1) -> [[UInt8]] {
        [[client], Array(repeating: number, count: size)]
    }

    @Test func `wait in order, up to the limit, and delay no other client`() {
        var waiting = WaitingReplies(limit: 2)
        var sent: [[[UInt8]]] = []
        var isReading = false
        func send(_ frames: [[UInt8]]) -> Socket.Sending {
            guard isReading || frames[0] != [1] else { return .queueIsFull }
            sent.append(frames)
            return .sent
        }
        let replies = (0..<4).map { reply(to: 1, $0, size: 20_000) }
        var kept: [Bool] = []
        for reply in replies + [reply(to: 2, 0)] { kept.append(waiting.put(reply, through: send)) }
        #expect(kept == [true, true, false, false, true])
        #expect(sent == [reply(to: 2, 0)])
        isReading = true
        waiting.send(through: send)
        #expect(sent == [reply(to: 2, 0)] + replies[..<2])
        #expect(waiting.isEmpty)
    }

    @Test func `may be more if they are short`() {
        var waiting = WaitingReplies(limit: 2)
        var kept = 0
        for number in 0..<200 where waiting.put(reply(to: 1, UInt8(number), size: 100), through: { _ in .queueIsFull })
        {
            kept += 1
        }
        #expect(kept == 200)
        waiting.send { _ in .noPeer }
        #expect(waiting.isEmpty)
    }
}
