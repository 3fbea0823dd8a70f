import PhiBasics
import Testing

@Suite struct `A pool of labels` {
    private func address(of labels: [String: String]) -> UInt { unsafeBitCast(labels, to: UInt.self) }

    @Test func `gives equal labels the same memory`() {
        var pool = LabelPool()
        let shared = [1, 2, 1].map { pool.shared(["zone": "\($0)"]) }
        #expect(shared == [["zone": "1"], ["zone": "2"], ["zone": "1"]])
        #expect(address(of: shared[0]) == address(of: shared[2]))
    }

    @Test func `keeps the bytes of labels that only look the same`() {
        var pool = LabelPool()
        for text in ["\u{FC}", "u\u{308}"] {
            #expect(pool.shared(["city": text]).values.map { Array($0.utf8) } == [Array(text.utf8)])
            #expect(pool.shared([text: "1"]).keys.map { Array($0.utf8) } == [Array(text.utf8)])
        }
    }
}
