/// Buckets of lateness, counted in scales. They are finest where deadlines lie.
///
/// Above the smallest lateness, 1/64, there are two buckets per octave up to 1/16, four up to 4, two up to 128, and one
/// beyond. Below, there is one bucket for heartbeats on time and one or more for early ones. The number of a bucket is
/// read off the bits of a float: exponent and top two mantissa bits give the quarter octave, so no logarithm is needed.
enum LatenessBuckets {
    /// Binary exponent of the smallest lateness that differs from none.
    private static let lowest = -6
    /// Places of edges are counted from the smallest lateness. Edges before `fine` have two places per octave, edges
    /// before `coarse` have four.
    private static let fine = 4
    private static let coarse = 28
    private static let afterLast = 39
    /// The first quarter octave, counted from the smallest lateness, whose bucket spans half an octave again.
    private static let coarseQuarters = 32

    /// Number of buckets if `early` of them are for early heartbeats.
    static func count(early: Int) -> Int { early + 1 + afterLast }

    /// The bucket of any lateness, even an infinity or NaN.
    @inline(__always) static func bucket(of lateness: Float, early: Int) -> Int {
        max(0, early + Int(distances[Int(lateness.bitPattern >> 21)]))
    }

    /// How many buckets a lateness lies after that for heartbeats on time, by the first eleven bits of the float. Computing it for
    /// each heartbeat takes branches that the processor cannot predict.
    private static let distances = InlineArray<2048, Int8> { bits in
        let (isEarly, quarter) = (bits >= 1024, bits % 1024 - (127 + lowest) * 4)
        guard quarter >= 0 else { return 0 }
        if bits % 1024 > Float.infinity.bitPattern >> 21 { return .min }  // NaN, whose sign depends on the processor
        if isEarly { return Int8(clamping: -1 - quarter / 4) }
        let place =
            quarter < 2 * fine
            ? quarter / 2 : quarter < coarseQuarters ? quarter - fine : coarse + (quarter - coarseQuarters) / 2
        return Int8(min(1 + place, afterLast))
    }

    /// Upper edge of bucket `number`, where the next bucket begins.
    @inline(__always) static func edge(_ number: Int, early: Int) -> Float {
        let place = number - early
        guard place >= 0 else { return -Float(bitPattern: UInt32(127 + lowest - place - 1) << 23) }
        return Float(bitPattern: UInt32(quarters(toPlace: place) + (127 + lowest) * 4) << 21)
    }

    /// Whether the next edge is a quarter octave away, and not half of one. Either kind begins at a whole octave.
    @inline(__always) static func isQuarterOctave(after place: Int) -> Bool { (fine..<coarse).contains(place) }

    /// Number of quarter octaves from the smallest lateness to the edge at this place.
    @inline(__always) static func quarters(toPlace place: Int) -> Int {
        max(min(2 * place, place + fine), coarseQuarters + 2 * (place - coarse))
    }
}
