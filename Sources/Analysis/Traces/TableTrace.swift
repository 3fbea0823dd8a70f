/// A table of arrivals as other programs write it: a header names the columns, in any order. They are separated by commas,
/// semicolons, or tabs.
///
/// Only a column of arrival times is needed. Times are ISO 8601, or numbers in seconds or in the unit at the end of the
/// column's name, such as `recv_ms`. Without a column of sequence numbers, losses are not visible.
struct TableTrace: TraceFormat {
    var order: String { "arrival times must not decrease (sort the rows)" }
    var hasBlankLines: Bool { false }

    private enum Column { case node, sequence, sent, arrival }
    private struct Place {
        var index: Int
        var unit: TimeUnit
    }
    private let separator: UInt8
    private let unit: TimeUnit
    private var places: [Column: Place]?
    private var fieldCount = 0
    private var counts: [Int64] = []  // rows by node, without a column of sequence numbers
    private var turns = SequenceTurns()

    /// Names of columns, or beginnings of them.
    private static let names: [(column: Column, beginnings: [String])] = [
        (.node, ["node", "host", "name", "device", "id", "source", "src", "address", "addr", "ip"]),
        (.sequence, ["seq", "number", "counter", "count", "icmp_seq", "no"]),
        (.sent, ["sent", "send", "tx", "origin"]),
        (.arrival, ["arriv", "recv", "receiv", "rx", "time", "ts", "date", "at"]),
    ]
    /// Two letters count only as a word: `at_ms` is a time, `attempt` is not.
    private static func name(_ name: String, beginsWith beginning: String) -> Bool {
        guard name.hasPrefix(beginning) else { return false }
        return beginning.count > 2 || !(name.dropFirst(beginning.count).first?.isLetter ?? false)
    }
    private static let separators = [",", ";", "\t"].flatMap { Array($0.utf8) }

    init(header line: UnsafeRawBufferPointer, columnUnit: TimeUnit?) {
        separator = Self.separator(in: line) ?? UInt8(ascii: ",")
        unit = columnUnit ?? .seconds
    }

    /// A header has two names or more, and no numbers.
    static func isOpened(by line: UnsafeRawBufferPointer) -> Bool {
        guard let separator = separator(in: line) else { return false }
        return line.split(separator: separator, omittingEmptySubsequences: false).allSatisfy { field in
            let name = unquoted(field)
            return (name.first.map { ($0 | 0x20) &- UInt8(ascii: "a") < 26 || $0 == UInt8(ascii: "_") } ?? false)
                && name.count <= 64
        }
    }

    private static func separator(in line: UnsafeRawBufferPointer) -> UInt8? {
        separators.max { a, b in line.count { $0 == a } < line.count { $0 == b } }.flatMap {
            line.contains($0) ? $0 : nil
        }
    }

    mutating func row(of line: Line, names: inout NodeNames) throws(MalformedLine) -> TraceRow? {
        let fields = line.bytes.split(separator: separator, omittingEmptySubsequences: false).map(Self.unquoted)
        guard let places else {
            (places, fieldCount) = (try columns(fields, in: line.bytes), fields.count)
            return nil
        }
        guard fields.count == fieldCount else {
            throw MalformedLine("the line must have \(fieldCount) fields as the header has, found \(fields.count)")
        }
        guard let arrivals = places[.arrival] else { return nil }
        let arrival = try time(fields[arrivals.index], arrivals)
        var sent: Int64?
        if let place = places[.sent], !fields[place.index].isEmpty { sent = try time(fields[place.index], place) }
        let node = places[.node].map { names.index(of: fields[$0.index]) } ?? "node".withIndex(in: &names)
        guard let node else {
            throw MalformedLine("the node's name must be 1 to 255 bytes of UTF-8 without control characters or commas")
        }
        guard let place = places[.sequence] else {
            while counts.count <= node { counts.append(0) }
            counts[node] += 1
            return TraceRow(node: node, sequence: counts[node] - 1, sent: sent, arrival: arrival)
        }
        guard let sequence = wholeNumber(fields[place.index]) else {
            throw MalformedLine("the sequence number must be a whole number, found \(quoted(fields[place.index]))")
        }
        return TraceRow(node: node, sequence: turns.number(sequence, of: node), sent: sent, arrival: arrival)
    }

    private func columns(
        _ fields: [UnsafeRawBufferPointer], in line: UnsafeRawBufferPointer
    ) throws(MalformedLine) -> [Column: Place] {
        var places: [Column: Place] = [:]
        for (index, field) in fields.enumerated() {
            let name = String(decoding: field, as: UTF8.self).lowercased()
            guard
                let column = Self.names.first(where: { $0.beginnings.contains { Self.name(name, beginsWith: $0) } })?
                    .column,
                places[column] == nil
            else { continue }
            let end = name.split(separator: "_").last.flatMap { TimeUnit(rawValue: String($0)) }
            places[column] = Place(index: index, unit: end ?? unit)
        }
        guard places[.arrival] != nil else {
            throw MalformedLine(
                "the header must name a column of arrival times, such as arrival_ns, time, or received, found \(quoted(line))"
            )
        }
        return places
    }

    private func time(_ field: UnsafeRawBufferPointer, _ place: Place) throws(MalformedLine) -> Int64 {
        // Where semicolons separate fields, a comma may be the decimal point.
        let digits =
            separator == UInt8(ascii: ",")
            ? Array(field) : field.map { $0 == UInt8(ascii: ",") ? UInt8(ascii: ".") : $0 }
        let time = digits.withUnsafeBytes {
            DecimalNumber($0)?.scaled(by: place.unit.decimals) ?? WrittenInstant.nanoseconds($0)
        }
        guard let time else {
            throw MalformedLine(
                "the time must be a number in \(place.unit) or an instant such as 2024-11-21T12:35:12Z, found \(quoted(field))"
            )
        }
        return time
    }

    /// The field without surrounding spaces and quotes.
    private static func unquoted(_ field: Slice<UnsafeRawBufferPointer>) -> UnsafeRawBufferPointer {
        var field = field
        while let first = field.first, [UInt8(ascii: " "), UInt8(ascii: "\"")].contains(first) {
            field = field.dropFirst()
        }
        while let last = field.last, [UInt8(ascii: " "), UInt8(ascii: "\"")].contains(last) { field = field.dropLast() }
        return UnsafeRawBufferPointer(rebasing: field)
    }
}

extension String {
    fileprivate func withIndex(in names: inout NodeNames) -> Int? {
        Array(utf8).withUnsafeBytes { names.index(of: $0) }
    }
}
