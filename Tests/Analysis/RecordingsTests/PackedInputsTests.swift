import PhiAccrual
import PhiRecordings
import PhiTestSupport
import Testing

@Suite struct `Packed inputs` {
    private func unpacked(_ packed: PackedInputs) -> [DetectorInput] {
        var inputs: [DetectorInput] = []
        packed.forEachInput { inputs.append($0) }
        return inputs
    }

    @Test(arguments: 0..<3 as Range<UInt64>) func `are read as they were appended`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let name = try NodeIdentity(group: "g", name: "n")
        var last = (0..<200).map { _ in Heartbeat(key: NodeKey(rawValue: random.next()), sequence: .max - 3) }
        var (packed, inputs) = (PackedInputs(), [DetectorInput]())
        func number() -> Int64 { Int64(truncatingIfNeeded: random.next()) >> Int64(random.next() % 64) }
        for _ in 0..<4000 {
            let now = Instant(nanoseconds: number())
            let batch = (0..<random.next() % 4).map { _ in
                let node = Int(random.next() % 200)
                last[node].sequence &+= 1
                last[node].sent = last[node].sent.map { _ in number() }
                switch random.next() % 16 {
                case 0: last[node].sequence &+= 7
                case 1: last[node].incarnation &+= 1
                case 2, 3: last[node].sent = last[node].sent == nil ? .min : nil
                case 4: last[node].announcedInterval = max(0, number())
                case 5: last[node].report = [.alive, .leaving, .failed][Int(random.next() % 3)]
                default: break
                }
                return last[node]
            }
            let others: [DetectorInput] = [
                .advance(to: now), .backlog(true), .announcement(name, last[0].key, at: now),
            ]
            for input in [.heartbeats(batch, at: now)] + others.prefix(Int(random.next() % 4)) {
                inputs.append(input)
                packed.append(input)
            }
        }
        #expect(unpacked(packed) == inputs)
        packed.seal()
        #expect(unpacked(packed) == inputs)
    }

    @Test func `take few bytes for the heartbeats of a steady fleet`() {
        var (packed, random) = (PackedInputs(), SplitMix64(seed: 1))
        for step in 0..<2000 as Range<Int64> {
            let now = step * 100_000_000
            let batch = (0..<10 as Range<Int64>).map { index in
                Heartbeat(
                    key: NodeKey(rawValue: UInt64(step % 10 * 10 + index)), sequence: UInt32(step / 10),
                    sent: now - Int64(random.next() % 1_000_000), announcedInterval: 1_000_000_000)
            }
            packed.append(.heartbeats(batch, at: Instant(nanoseconds: now)))
        }
        packed.seal()
        #expect(packed.heartbeatCount == 20_000)
        #expect(packed.size < 5 * packed.heartbeatCount)
    }
}
