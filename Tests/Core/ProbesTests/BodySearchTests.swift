import PhiAccrual
import PhiProbes
import PhiTestSupport
import Testing

struct `The search in a body` {
    @Test(arguments: seeds(200, quickly: 40))
    func `finds what the whole body contains, however it is cut`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func text(_ lengths: ClosedRange<Int>) -> String {
            String((0..<Int.random(in: lengths, using: &random)).map { _ in random.chance(0.5) ? "a" : "ä" })
        }
        let expected = text(1...5)
        let body = text(0...30)
        var search = BodySearch(for: expected)
        var rest = Array(body.utf8)[...]
        while !rest.isEmpty {
            let size = Int.random(in: 0...4, using: &random)
            search.read(rest.prefix(size))
            rest = rest.dropFirst(size)
        }
        #expect((search.outcome(warning: nil) == .success()) == body.contains(expected))
    }

    @Test(.slow, arguments: [0, 1]) func `ends with the first MiB`(excess: Int) {
        var search = BodySearch(for: "UP")
        search.read([UInt8](repeating: 0, count: BodySearch.maxBytes - 2 + excess))
        #expect(!search.hasEnough)
        search.read(Array("UP and more".utf8))
        #expect(search.hasEnough)
        let expected: ProbeOutcome = excess == 0 ? .success() : .failure("the first MiB of the body lacks \"UP\"")
        #expect(search.outcome(warning: nil) == expected)
    }
}
