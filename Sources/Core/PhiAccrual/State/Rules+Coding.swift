import PhiBinaryCoding

extension RecoveryRule: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(Int64(minConsecutive))
        writer.write(flaps.map(Int64.init))
        writer.write(within)
        writer.write(quietPeriod)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(
            minConsecutive: Int(try reader.integer(Int64.self, in: 1...Int64(Int32.max))),
            flaps: try reader.optional { reader throws(CorruptData) in
                Int(try reader.integer(Int64.self, in: 1...Int64(Recovery.maxFlaps)))
            }, within: try reader.integer(in: 1...(.max)), quietPeriod: try reader.integer(in: 0...(.max)))
    }
}

extension HoldRule: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
        writer.write(share)
        writer.write(Int64(minExcess))
        writer.write(maxDuration)
        writer.write(reconnectionTime)
    }
    package init(from reader: inout BinaryReader) throws(CorruptData) {
        self.init(
            share: try reader.double(in: .leastNonzeroMagnitude...1),
            minExcess: Int(try reader.integer(Int64.self, in: 2...Int64(HoldRule.sampleSize))),
            maxDuration: try reader.integer(in: 1...HoldRule.maxDurationLimit))
        reconnectionTime =
            try reader.layout >= StateLayout.countdowns
            ? reader.integer(in: 1...HoldRule.maxDurationLimit) : maxDuration
    }
}
