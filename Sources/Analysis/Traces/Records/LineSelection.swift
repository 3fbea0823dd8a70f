import PhiArrivals
import PhiBasics
import PhiPlainText

/// Which lines of a file can be heartbeats.
enum LineSelection {
    case pattern(TracePattern)
    /// The keys of the entries of a `LogSample`.
    case wordings(Set<[UInt8]>)
    /// What the server of an `Exchange` has received.
    case received
}

/// The value of `--pattern`: a regular expression that selects lines, and whose first group names the node.
package struct TracePattern {
    package struct Invalid: Error, CustomStringConvertible {
        package let description: String
    }

    private let expression: Regex<AnyRegexOutput>
    /// The parts of a pattern that is only words with `.*` between them. A search for these is far faster than `Regex`.
    private let phrases: [[UInt8]]?

    package init(_ text: String) throws(Invalid) {
        do { expression = try Regex(text).matchingSemantics(.unicodeScalar) } catch {
            throw Invalid(description: "\(error); give a regular expression such as 'heartbeat from (\\S+)'")
        }
        let parts = text.split(separator: ".*")
        let isPlain = !parts.joined().contains { "\\^$.|?*+()[]{}".contains($0) }
        phrases = isPlain ? parts.map { Array($0.utf8) } : nil
    }

    /// Whether the present record matches. If the pattern has a group, the record gets its node.
    func selects(_ fields: RecordFields) -> Bool {
        if let phrases { return fields.line.has(inOrder: phrases) }
        let searchable = SearchableLine(fields.line)
        guard let found = try? expression.firstMatch(in: searchable.text) else { return false }
        guard found.output.count > 1 else { return true }
        let name = searchable.bytes(of: found.output.dropFirst().lazy.compactMap(\.substring).first ?? "")
        fields.state(node: fields.copy(name), inColumn: "pattern")
        return true
    }
}

/// Gives the records of another source, and marks those that are not selected.
struct SelectedRecords: RecordSource {
    let fields: RecordFields
    private var source: any RecordSource
    private let selection: LineSelection
    private var wording = WordingReader()

    init(_ source: any RecordSource, _ selection: LineSelection) {
        self.source = source
        self.selection = selection
        fields = source.fields
    }

    var description: FormatDescription { source.description }
    var encoding: String? { source.encoding }

    mutating func next() throws(TraceError) -> Record? {
        let record = try source.next()
        switch record {
        case .fields?: return isSelected() ? .fields : .unselected
        case .arrival(var arrival)?:
            guard isSelected() else { return .dropped(.otherKind) }
            if let column = fields.statedNodes { arrival.node = fields[column] }
            return .arrival(arrival)
        default: return record
        }
    }

    private mutating func isSelected() -> Bool {
        switch selection {
        case .wordings(let keys):
            wording.read(fields)
            return keys.contains(wording.bytes)
        case .received:
            guard let sender = Exchange.sender(in: fields) else { return false }
            fields.state(node: sender, inColumn: "from")
            return true
        case .pattern(let pattern): return pattern.selects(fields)
        }
    }
}
