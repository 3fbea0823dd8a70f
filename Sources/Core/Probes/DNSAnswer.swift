/// What libraries leave out of an answer of a name server (RFC 1035, section 4.1).
package enum DNSAnswer {
    /// The shortest time for which a record of the answer section is valid, in seconds; nil without records, or if the message is
    /// malformed.
    package static func shortestTTL(in message: UnsafeRawBufferPointer) -> Int? {
        guard message.count >= 12 else { return nil }
        var rest = message.dropFirst(12)
        for _ in 0..<number(message[4..<6]) {
            guard skipName(&rest), rest.count >= 4 else { return nil }
            rest = rest.dropFirst(4)
        }
        var shortest: Int?
        for _ in 0..<number(message[6..<8]) {
            guard skipName(&rest), rest.count >= 10 else { return nil }
            let time = number(rest.dropFirst(4).prefix(4))
            let length = number(rest.dropFirst(8).prefix(2))
            guard rest.count >= 10 + length else { return nil }
            rest = rest.dropFirst(10 + length)
            shortest = min(shortest ?? time, time)
        }
        return shortest
    }

    private static func number(_ bytes: Slice<UnsafeRawBufferPointer>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }

    /// A name is a row of labels that ends with an empty one, or with a pointer to the rest.
    private static func skipName(_ rest: inout Slice<UnsafeRawBufferPointer>) -> Bool {
        while let length = rest.first {
            if length >= 0xC0 {
                rest = rest.dropFirst(2)
                return true
            }
            rest = rest.dropFirst(1 + Int(length))
            if length == 0 { return true }
        }
        return false
    }
}
