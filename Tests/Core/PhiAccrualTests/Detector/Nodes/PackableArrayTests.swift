import PhiTestSupport
import Testing

@testable import PhiAccrual

/// It has the values of a plain array, whatever is packed. Conversely, only elements that are not packed take a row.
@Suite struct `An array with packed elements` {
    private typealias Value = SIMD64<UInt32>

    private func value(using random: inout SplitMix64) -> Value {
        let shares: [Double] = [0, 0.1, 0.9, 1]
        let share = shares[Int.random(in: shares.indices, using: &random)]
        var value = Value.zero
        for word in value.indices where random.chance(share) { value[word] = UInt32(truncatingIfNeeded: random.next()) }
        return value
    }

    @Test(arguments: seeds(20, quickly: 4)) func `keeps each value`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var array = PackableArray<Value>()
        var plain: [Value] = []
        var packed: Set<Int> = []
        for _ in 0..<1000 {
            let index = plain.indices.randomElement(using: &random) ?? 0
            switch plain.isEmpty ? 0 : Int.random(in: 0..<100, using: &random) {
            case 0..<25:
                plain.append(value(using: &random))
                array.append(plain[plain.count - 1])
            case 25..<70:
                array.pack(index)
                packed.insert(index)
            case 70..<99:
                let row = array.unpack(index)
                try #require(array[row: row] == plain[index])
                plain[index] = value(using: &random)
                array[row: row] = plain[index]
                packed.remove(index)
            default:
                array.release(from: index)
                plain.removeSubrange(index...)
                packed = packed.filter { $0 < index }
            }
            try #require(array.count == plain.count && array.rows.count == plain.count - packed.count)
            if index < plain.count { try #require(array[index] == plain[index]) }
        }
        #expect(plain.indices.map { array[$0] } == plain)
    }

    @Test func `gives the memory of packed elements back`() {
        var array = PackableArray<Value>()
        for _ in 0..<1000 { array.append(.one) }
        for index in 0..<990 { array.pack(index) }
        #expect(array.rows.capacity < 200)
    }

    @Test func `can pack the default model`() {
        var array = PackableArray<AdaptiveModel>()
        array.append(AdaptiveModel(.init()))
        array.pack(0)
        #expect(array.rows.isEmpty)
    }

    @Test func `leaves an element as it is that has references`() {
        var array = PackableArray<[Int]>()
        array.append([1, 2])
        array.pack(0)
        #expect(array.rows == [[1, 2]])
    }
}
