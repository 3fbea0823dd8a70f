import PhiAccrual

/// Changes inputs by chance, in the ways that break parsers: cuts, repetitions, and numbers at the ends of their ranges.
struct Mutator {
    private var random: SplitMix64
    private let seeds: [[UInt8]]

    /// Values at the ends of their ranges, as text and as bytes.
    static let extremes = numbers + words
    private static let numbers = [
        "0", "-1", "255", "65536", "9999", "4294967296", "9223372036854775807", "-9223372036854775808",
        "18446744073709551615", "1e308", "1e-320", "nan", "inf", "0.0000000001", "99999999999999999999999",
    ].map { Array($0.utf8) }
    private static let words: [[UInt8]] = [
        [0, 0, 0, 0, 0, 0, 0, 0], [255, 255, 255, 255, 255, 255, 255, 255], [255, 255, 255, 255, 255, 255, 255, 127],
        [0, 0, 0, 0, 0, 0, 0, 128], [255, 255, 255, 127], [0, 0, 128, 127], [0, 0, 0, 0, 0, 0, 240, 127],
    ]

    init(of seeds: [[UInt8]], seed: UInt64) { (self.seeds, random) = (seeds, SplitMix64(seed: seed)) }

    mutating func next() -> [UInt8] {
        var input = pick(seeds)
        for _ in 0..<pick([1, 1, 1, 2, 3, 6]) where !input.isEmpty { mutate(&input) }
        return input
    }

    private mutating func mutate(_ input: inout [UInt8]) {
        let start = pick(input.indices)
        let part = start..<min(input.count, start + pick([1, 1, 2, 4, 16, 100]))
        switch pick(0..<10) {
        case 0: input[start] ^= 1 << pick(0..<8)
        case 1: input[start] = pick(0...255)
        case 2: input.insert(pick(Array("\0\t\n\r \"#*,-./:;=[]{}\\".utf8)), at: start)
        case 3: input.removeSubrange(part)
        case 4: input.removeSubrange(start...)
        case 5:
            let copies = repeatElement(input[part], count: pick([1, 2, 40])).flatMap { $0 }
            input.insert(contentsOf: copies, at: start)
        case 6:
            let other = pick(seeds)
            input.replaceSubrange(part, with: other.dropFirst(pick(0...other.count)).prefix(pick([4, 16, 200])))
        case 7: for (place, byte) in zip(start..<input.count, pick(Self.words)) { input[place] = byte }
        default:
            let isDigit = { (byte: UInt8) in (48...57).contains(byte) }
            let digits = input[start...].drop { !isDigit($0) }.prefix(while: isDigit)
            input.replaceSubrange(digits.indices, with: pick(Self.numbers))
        }
    }

    private mutating func pick<Values: RandomAccessCollection>(_ values: Values) -> Values.Element {
        values[values.index(values.startIndex, offsetBy: Int.random(in: 0..<values.count, using: &random))]
    }
}
