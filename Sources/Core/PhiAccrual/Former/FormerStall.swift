import PhiBinaryCoding

extension RegularStalls.Stall {
    /// Reads the last byte of a stall in `StateLayout.oneHistogram`, which says whether it kept its distance.
    mutating func readFormerRhythm(from reader: inout BinaryReader) throws(CorruptData) {
        let regular: UInt8 = 2
        if try reader.integer(in: 0...regular) == regular { keepExpected() }
    }

    /// A stall of an earlier version stays expected, although that version may have needed fewer repetitions.
    mutating func keepExpected() { count = max(count, RegularStalls.repetitions) }
}
