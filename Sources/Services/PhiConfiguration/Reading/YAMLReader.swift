import PhiAccrual
internal import PhiCYaml
import PhiPlainText
import PhiPlatform

/// Builds values from the events of libyaml. Scalars stay text: a number is parsed only where a number is expected.
///
/// With aliases, a few lines can stand for any number of values. An alias counts as all that it stands for, so time and memory are
/// bounded.
struct YAMLReader: ~Copyable {
    enum Dialect {
        /// No anchors and aliases, and each key once.
        case configuration
        /// With aliases and merge keys (`<<`), and each key once.
        case probes
        /// As `probes`, but of two equal keys the last counts, as in `kubectl`.
        case manifest
    }

    /// What a value amounts to with its aliases replaced.
    private struct Extent {
        var values = 0
        var bytes = 0
        var depth = 0
    }

    /// The limits of a whole file. The schemas of custom resources are about 50 levels deep.
    private static let limit = Extent(values: 2_000_000, bytes: 32_000_000, depth: 100)
    private static let tooDeep = "the YAML has too many levels of nesting"

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeMutableBufferPointer<UInt8>
    private let dialect: Dialect
    private let location: (Int) -> SourceLocation
    /// Whether U+FFFD in the input stands for bytes that are not UTF-8.
    private var hasStrayBytes = false
    private var event = yaml_event_t()
    private var anchors: [String: (value: RawValue, extent: Extent)] = [:]
    /// `depth` is the greatest since the present value began.
    private var total = Extent()

    /// - Parameters:
    ///   - utf8: Only its comments may have bytes that are no text.
    ///   - location: Maps a line number, from 1, to its location.
    static func documents(
        in utf8: [UInt8], as dialect: Dialect, at location: @escaping (Int) -> SourceLocation
    ) throws(UnreadableYAML) -> [RawValue] {
        // libyaml would refuse such bytes in a comment too.
        let text = String(decoding: utf8, as: UTF8.self)
        // libyaml compares each of these directives with all others before it gives an event.
        let hasTooManyDirectives = text.withCString { start in
            sequence(first: start) { rest in strstr(rest, "%TAG").map { UnsafePointer($0) + 1 } }
                .dropFirst(1000).contains { _ in true }
        }
        if hasTooManyDirectives { throw UnreadableYAML(location(1), "the YAML has too many %TAG directives") }
        var reader = YAMLReader(text, dialect, location)
        reader.hasStrayBytes = String(validating: utf8, as: UTF8.self) == nil
        return try reader.documents()
    }

    private init(_ text: String, _ dialect: Dialect, _ location: @escaping (Int) -> SourceLocation) {
        (self.dialect, self.location) = (dialect, location)
        input = .allocate(capacity: text.utf8.count)
        _ = input.initialize(from: text.utf8)
        parser = .allocate(capacity: 1)
        yaml_parser_initialize(parser)
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, input.count)
    }

    deinit {
        var event = event
        yaml_event_delete(&event)
        yaml_parser_delete(parser)
        parser.deallocate()
        input.deallocate()
    }

    private var here: SourceLocation { location(event.start_mark.line + 1) }

    private mutating func documents() throws(UnreadableYAML) -> [RawValue] {
        var documents: [RawValue] = []
        while try next() != YAML_STREAM_END_EVENT {
            guard event.type == YAML_DOCUMENT_START_EVENT else { continue }
            anchors = [:]
            try next()
            documents.append(try value(depth: 1))
        }
        return documents
    }

    @discardableResult
    private mutating func next() throws(UnreadableYAML) -> yaml_event_type_t {
        yaml_event_delete(&event)
        guard yaml_parser_parse(parser, &event) == 1 else { throw syntaxError }
        return event.type
    }

    /// The value that begins with the present event.
    private mutating func value(depth: Int) throws(UnreadableYAML) -> RawValue {
        let (anchor, tag) = properties
        guard anchor == nil || dialect != .configuration else {
            throw UnreadableYAML(here, "anchors (&) and aliases (*) are not supported: repeat the value instead")
        }
        if let tag, !Self.plainTags.contains(tag), dialect != .manifest {
            throw UnreadableYAML(here, RawValue.adviceOnTags)
        }
        if event.type == YAML_ALIAS_EVENT {
            guard let (value, extent) = anchor.flatMap({ anchors[$0] }) else {
                throw UnreadableYAML(here, "invalid YAML: found undefined alias")
            }
            try count(Extent(values: extent.values, bytes: extent.bytes, depth: depth + extent.depth))
            return value
        }
        let before = total
        total.depth = 0
        try count(Extent(values: 1, bytes: tag?.utf8.count ?? 0, depth: depth))
        var value = RawValue(content: .nothing, location: here)
        switch event.type {
        case YAML_SEQUENCE_START_EVENT:
            var items: [RawValue] = []
            while try next() != YAML_SEQUENCE_END_EVENT { items.append(try self.value(depth: depth + 1)) }
            value.content = .list(items)
        case YAML_MAPPING_START_EVENT: value.content = .mapping(try entries(depth: depth + 1))
        default:
            let scalar = event.data.scalar
            try count(Extent(bytes: scalar.length))
            let text = String(decoding: UnsafeBufferPointer(start: scalar.value, count: scalar.length), as: UTF8.self)
            if hasStrayBytes, text.isGarbled {
                throw UnreadableYAML(here, "the text is not UTF-8: \(TextEncoding.remedy)")
            }
            let isNothing = scalar.style == YAML_PLAIN_SCALAR_STYLE && Self.nulls.contains(text)
            if !isNothing { value.content = .text(text) }
        }
        if let anchor {
            let (values, bytes) = (total.values - before.values, total.bytes - before.bytes)
            anchors[anchor] = (value, Extent(values: values, bytes: bytes, depth: total.depth - depth))
        }
        total.depth = max(total.depth, before.depth)
        return value
    }

    /// The tags that leave a value as it is written.
    private static let plainTags = Set(
        ["str", "int", "float", "bool", "null", "timestamp", "seq", "map"].map { "tag:yaml.org,2002:\($0)" } + ["!"])
    private static let nulls: Set = ["", "~", "null", "Null", "NULL"]

    private var properties: (anchor: String?, tag: String?) {
        let (anchor, tag): (UnsafeMutablePointer<UInt8>?, UnsafeMutablePointer<UInt8>?) =
            switch event.type {
            case YAML_ALIAS_EVENT: (event.data.alias.anchor, nil)
            case YAML_SEQUENCE_START_EVENT: (event.data.sequence_start.anchor, event.data.sequence_start.tag)
            case YAML_MAPPING_START_EVENT: (event.data.mapping_start.anchor, event.data.mapping_start.tag)
            default: (event.data.scalar.anchor, event.data.scalar.tag)
            }
        return (anchor.map { String(cString: $0) }, tag.map { String(cString: $0) })
    }

    private mutating func count(_ extent: Extent) throws(UnreadableYAML) {
        total = Extent(
            values: total.values + extent.values, bytes: total.bytes + extent.bytes,
            depth: max(total.depth, extent.depth))
        guard total.depth <= Self.limit.depth else {
            throw UnreadableYAML(here, Self.tooDeep)
        }
        guard total.values <= Self.limit.values, total.bytes <= Self.limit.bytes else {
            throw UnreadableYAML(
                here,
                "the YAML is too large: with its aliases replaced, it may have \(Self.limit.values) values "
                    + "and \(ByteCount.notation(Self.limit.bytes)) of text")
        }
    }

    private mutating func entries(depth: Int) throws(UnreadableYAML) -> [RawValue.Entry] {
        var (entries, merged): ([RawValue.Entry], [RawValue.Entry]) = ([], [])
        var positions: [String: Int] = [:]
        var repeated: [String: SourceLocation] = [:]
        while try next() != YAML_MAPPING_END_EVENT {
            // A name may be a word for nothing, such as `null`.
            let written = event.type == YAML_SCALAR_EVENT ? String(cString: event.data.scalar.value) : nil
            let location = here
            guard let key = try value(depth: depth).string ?? written else {
                throw UnreadableYAML(location, "a key must be text, not a list or a mapping")
            }
            try next()
            let entry = RawValue.Entry(key: key, location: location, value: try value(depth: depth))
            if key == "<<", dialect != .configuration {
                merged += (entry.value.items ?? [entry.value]).flatMap { $0.entries ?? [] }
            } else if let position = positions[key] {
                if dialect != .manifest { repeated[key] = repeated[key] ?? entries[position].location }
                entries[position] = entry
            } else {
                positions[key] = entries.count
                entries.append(entry)
            }
        }
        if let first = repeated.min(by: { $0.key < $1.key }) {
            let names = repeated.keys.sorted().map { "\"\($0.escapingControls)\"" }.joined(separator: ", ")
            throw UnreadableYAML(first.value, "keys that occur twice in one mapping: \(names)")
        }
        return entries + merged.filter { positions.updateValue(0, forKey: $0.key) == nil }
    }

    private var syntaxError: UnreadableYAML {
        let state = parser.pointee
        let problem = state.problem.map { String(cString: $0) } ?? "out of memory"
        if problem.contains("nesting level") {
            return UnreadableYAML(location(state.problem_mark.line + 1), Self.tooDeep)
        }
        let line =
            state.error == YAML_READER_ERROR
            ? input.prefix(state.problem_offset).count { $0 == UInt8(ascii: "\n") } : state.problem_mark.line
        let context = state.context.map { " (\(String(cString: $0)))" } ?? ""
        let advice = problem.contains("tab") ? nil : advice(forLine: line)
        return UnreadableYAML(location(line + 1), "invalid YAML: \(problem)\(context)\(advice.map { "; \($0)" } ?? "")")
    }

    private nonisolated(unsafe) static let bareAddress = /: +(\[[0-9A-Fa-f:.]+\]|\*):[0-9*]/
    private nonisolated(unsafe) static let bareSchedule = /(schedule|cron): +[*@?]/

    /// The likely cause of a syntax error, in the terms of the person who typed or pasted the text.
    /// - Parameter line: From 0.
    private func advice(forLine line: Int) -> String? {
        let lines = input.split(separator: UInt8(ascii: "\n"), maxSplits: line + 1, omittingEmptySubsequences: false)
            .prefix(line + 1).suffix(20).map { String(decoding: $0.prefix(200), as: UTF8.self) }
        guard let text = lines.last else { return nil }
        if text.utf8.contains(0) { return TextEncoding.remedy }
        if text.hasPrefix("```") { return "remove the ``` of Markdown" }
        if text.prefix(while: \.isWhitespace).contains("\t") { return "indent with spaces, not with tabs" }
        if text.contains(Self.bareAddress) { return "put the address in quotes" }
        if text.contains(Self.bareSchedule) { return RawValue.adviceOnSchedules }
        if text.contains("${") { return RawValue.adviceOnVariables }
        // The parser takes such a space for a part of a word, and fails only later.
        return lines.reversed().enumerated().first { $0.element.contains("\u{A0}") }
            .map { "replace the no-break space in line \(line + 1 - $0.offset)" }
    }
}
