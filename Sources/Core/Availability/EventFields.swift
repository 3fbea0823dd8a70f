/// Finds single values in the JSON of an event, without parsing the rest.
///
/// Keys are in alphabetical order, and a quote within a text is escaped. So only a label can look like a key: search from the
/// beginning for keys before `labels`, and from the end for those after it.
struct EventFields {
    let json: [UInt8]

    func number(first key: StaticString) -> UInt64? { number(in: value(of: key, among: json.indices)) }
    func number(last key: StaticString) -> UInt64? { number(in: value(of: key, among: json.indices.reversed())) }
    /// Only for texts without escapes.
    func text(first key: StaticString) -> String? { text(in: value(of: key, among: json.indices)) }
    func text(last key: StaticString) -> String? { text(in: value(of: key, among: json.indices.reversed())) }

    /// The first byte of the value. A label's value always begins with a quote.
    func initial(first key: StaticString) -> UInt8? { value(of: key, among: json.indices).first }

    private static let quote = UInt8(ascii: "\"")

    /// What follows `"key":`; empty without it.
    private func value(of key: StaticString, among starts: some Sequence<Int>) -> ArraySlice<UInt8> {
        let key = UnsafeBufferPointer(start: key.utf8Start, count: key.utf8CodeUnitCount)
        for start in starts where json[start] == Self.quote {
            let end = start + key.count + 1
            guard end + 1 < json.count, json[end] == Self.quote, json[end + 1] == UInt8(ascii: ":") else { continue }
            if key.indices.allSatisfy({ json[start + 1 + $0] == key[$0] }) { return json[(end + 2)...] }
        }
        return []
    }

    private func number(in value: ArraySlice<UInt8>) -> UInt64? {
        let digits = value.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        guard (1...18).contains(digits.count) else { return nil }
        return digits.reduce(0) { $0 * 10 + UInt64($1 - UInt8(ascii: "0")) }
    }

    private func text(in value: ArraySlice<UInt8>) -> String? {
        guard value.first == Self.quote else { return nil }
        return String(decoding: value.dropFirst().prefix { $0 != Self.quote }, as: UTF8.self)
    }
}
