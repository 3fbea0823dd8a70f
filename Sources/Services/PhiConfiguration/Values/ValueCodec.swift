import PhiAccrual
import PhiZeroMQ

/// How the value of a key is parsed into `ServiceConfiguration`, checked, compared, and printed.
struct ValueCodec: Sendable {
    /// Applies a value that was written under the path. Reports a problem if it is invalid.
    let parse: @Sendable (_ builder: inout ConfigurationBuilder, _ value: RawValue, _ path: String) -> Void
    /// Adds the lines of an equivalent file.
    private(set) var print: @Sendable (_ text: inout ConfigurationText, _ path: String) -> Void
    let isEqual: @Sendable (ServiceConfiguration, ServiceConfiguration) -> Bool
    /// The default as it is printed; nil if it is no single value.
    var standard: String?
    /// The nested keys.
    var parts: [ConfigurationKey] = []
    /// Checks that need all sources. They run after all sources are parsed, in the order of the keys.
    private(set) var checks: [Check] = []

    typealias Check =
        @Sendable (
            _ builder: inout ConfigurationBuilder, _ path: String, _ lateness: (String) throws -> LatenessProfile?
        ) -> Void

    func checking(_ check: @escaping Check) -> Self {
        var codec = self
        codec.checks.append(check)
        return codec
    }

    /// Prints a comment before the value, if there is one.
    func commenting(_ comment: @escaping @Sendable (ServiceConfiguration) -> String?) -> Self {
        var codec = self
        codec.print = { [print = self.print] text, path in
            if let comment = comment(text.configuration) { text.add(comment: comment) }
            print(&text, path)
        }
        return codec
    }
}

// The codecs of single values.

extension ValueCodec {
    /// A text that `parse` turns into the value. It throws `Unexpected` if `expected` says all there is to say.
    static func text<Value: Equatable & SendableMetatype>(
        _ part: WritableKeyPath<ServiceConfiguration, Value> & Sendable, expected: String,
        parse: @escaping @Sendable (String) throws -> Value, notation: @escaping @Sendable (Value) -> String
    ) -> ValueCodec {
        ValueCodec(
            parse: { builder, value, path in
                guard let text = builder.text(of: value, path, expected: expected) else { return }
                do { builder.set(path, part, try parse(text), at: value.location) } catch is Unexpected {
                    builder.report(value, path, expected: expected)
                } catch { builder.report(value.location, "\(error)") }
            },
            print: { text, path in text.add(path, notation(text.configuration[keyPath: part])) },
            isEqual: { $0[keyPath: part] == $1[keyPath: part] },
            standard: notation(ServiceConfiguration()[keyPath: part]))
    }

    /// A path, or a word for no.
    static func path(
        _ part: WritableKeyPath<ServiceConfiguration, String?> & Sendable, expected: String
    ) -> ValueCodec {
        text(
            part, expected: expected, parse: { $0.asSwitch == false ? nil : try WrittenValue.path($0) },
            notation: { $0 ?? "none" })
    }

    /// The same for something that is only read, and may lie beside the configuration file.
    static func input(_ part: WritableKeyPath<ServiceConfiguration, String?> & Sendable, expected: String) -> ValueCodec
    {
        path(part, expected: expected).checking { builder, key, _ in
            guard let written = builder.configuration[keyPath: part], let location = builder.locations[key] else {
                return
            }
            builder.configuration[keyPath: part] = location.input(written)
        }
    }

    /// A name, or `none`.
    static func name(
        _ part: WritableKeyPath<ServiceConfiguration, String?> & Sendable,
        parse: @escaping @Sendable (String) throws -> String = { $0 }
    ) -> ValueCodec {
        text(
            part, expected: "a name or none", parse: { WrittenValue.isNoName($0) ? nil : try parse($0) },
            notation: { $0 ?? "none" })
    }

    /// One of some words, in any letter case.
    static func word<Word: RawRepresentable<String> & Equatable & Sendable>(
        _ part: WritableKeyPath<ServiceConfiguration, Word> & Sendable, expected: String, synonyms: [String: Word] = [:]
    ) -> ValueCodec {
        text(
            part, expected: expected,
            parse: { text in
                guard let word = Word(rawValue: text.lowercased()) ?? synonyms[text.lowercased()] else {
                    throw Unexpected()
                }
                return word
            }, notation: { $0.rawValue })
    }

    /// A value, or `auto`.
    static func automatic<Value: Equatable & SendableMetatype>(
        _ part: WritableKeyPath<ServiceConfiguration, Value?> & Sendable, expected: String,
        parse: @escaping @Sendable (String) throws -> Value, notation: @escaping @Sendable (Value) -> String
    ) -> ValueCodec {
        text(
            part, expected: expected, parse: { WrittenValue.isAuto($0) ? nil : try parse($0) },
            notation: { $0.map(notation) ?? "auto" })
    }

    static func positiveDuration(_ text: String) throws -> Duration {
        let duration = try Duration(parsing: text)
        guard duration > .zero else { throw NotPositive(text: text) }
        return duration
    }

    static func duration(
        _ part: WritableKeyPath<ServiceConfiguration, Duration> & Sendable, upTo maxDuration: Duration? = nil
    ) -> ValueCodec {
        text(
            part, expected: "a duration such as 24h",
            parse: { text in
                let duration = try positiveDuration(text)
                if let maxDuration, duration > maxDuration { throw TooLong(text: text, maxDuration: maxDuration) }
                return duration
            }, notation: \.notation)
    }

    /// A duration, or `auto`.
    static func automaticDuration(_ part: WritableKeyPath<ServiceConfiguration, Duration?> & Sendable) -> ValueCodec {
        automatic(part, expected: "a duration such as 24h, or auto", parse: positiveDuration, notation: \.notation)
    }

    static func wholeNumber(
        _ part: WritableKeyPath<ServiceConfiguration, Int> & Sendable, in range: ClosedRange<Int>
    ) -> ValueCodec {
        text(
            part, expected: "a whole number from \(range.lowerBound) to \(range.upperBound)",
            parse: { try WrittenValue.wholeNumber($0, in: range) }, notation: \.description)
    }

    static func size(
        _ part: WritableKeyPath<ServiceConfiguration, Int> & Sendable, example: String
    ) -> ValueCodec {
        text(
            part, expected: "a size such as \(example)", parse: { try ByteCount.parse($0) },
            notation: { ByteCount.notation($0) })
    }

    /// - Parameter parse: One item may stand for several.
    static func urls<Item: Equatable & CustomStringConvertible & SendableMetatype>(
        _ part: WritableKeyPath<ServiceConfiguration, [Item]> & Sendable, expected: String,
        parse: @escaping @Sendable (String) throws -> [Item]
    ) -> ValueCodec {
        ValueCodec(
            parse: { builder, value, path in
                guard let items = builder.addresses(of: value, path, expected: expected) else { return }
                do { builder.set(path, part, try items.map(\.text).flatMap(parse), at: value.location) } catch {
                    builder.report(value.location, "\(error)")
                }
            },
            print: { text, path in text.add(path, list: text.configuration[keyPath: part].map(\.description)) },
            isEqual: { $0[keyPath: part] == $1[keyPath: part] })
    }

    static func endpoints(_ part: WritableKeyPath<ServiceConfiguration, [Endpoint]> & Sendable) -> ValueCodec {
        ValueCodec(
            parse: { builder, value, path in
                guard let items = builder.addresses(of: value, path, expected: "an endpoint or a list of endpoints")
                else {
                    return
                }
                let endpoints = items.map { (endpoint: Endpoint($0.text), location: $0.location) }
                builder.endpoints[path] = endpoints
                builder.set(path, part, endpoints.map(\.endpoint), at: value.location)
            },
            print: { text, path in text.add(path, list: text.configuration[keyPath: part].map(\.address)) },
            isEqual: { $0[keyPath: part] == $1[keyPath: part] },
            standard: ServiceConfiguration()[keyPath: part].map(\.address).joined(separator: " ")
        ).checking { builder, path, _ in
            for (endpoint, location) in builder.endpoints[path] ?? [] {
                if let mistake = endpoint.mistake { builder.report(location, mistake) }
            }
        }
    }
}

// The codecs of mappings.

extension ValueCodec {
    /// A mapping with nested keys. A nested key that is not written keeps its previous value.
    static func mapping(_ parts: [ConfigurationKey]) -> ValueCodec {
        ValueCodec(
            parse: { builder, value, path in
                builder.parse(value, as: parts, path, expected: mapping(with: parts))
            },
            print: { text, path in text.add(path, mapping: parts) },
            isEqual: { new, old in parts.allSatisfy { $0.codec.isEqual(new, old) } }, parts: parts)
    }

    /// A mapping that a word for no turns off, and one for yes on. A text can stand for the first of its nested keys, described by `shorthand`.
    /// - Parameter standard: The value when the mapping is turned on.
    static func optional<Value: Hashable & Sendable>(
        _ part: WritableKeyPath<ServiceConfiguration, Value?> & Sendable, _ standard: Value, shorthand: String?,
        _ parts: [ConfigurationKey]
    ) -> ValueCodec {
        let expected = shorthand.map { "off, \($0), or \(mapping(with: parts))" } ?? "off or \(mapping(with: parts))"
        var codec = ValueCodec(
            parse: { builder, value, path in
                if let isOn = value.string?.asSwitch {
                    guard !isOn || builder.configuration[keyPath: part] == nil else { return }
                    return builder.set(path, part, isOn ? standard : nil, at: value.location)
                }
                if value.string != nil {
                    guard shorthand != nil, let first = parts.first else {
                        return builder.report(value, path, expected: expected)
                    }
                    let count = builder.problems.count
                    first.codec.parse(&builder, value, first.path)
                    // The writer chose no nested key, so the message names all forms.
                    guard builder.problems.dropFirst(count).first?.sentence.hasPrefix(first.path) == true else {
                        return
                    }
                    builder.problems.removeLast()
                    return builder.report(value, path, expected: expected)
                }
                if case .mapping = value.content, builder.configuration[keyPath: part] == nil {
                    builder.configuration[keyPath: part] = standard
                }
                builder.parse(value, as: parts, path, expected: expected)
            },
            print: { text, path in
                if text.configuration[keyPath: part] == nil {
                    text.add(path, "off")
                } else {
                    text.add(path, mapping: parts)
                }
            }, isEqual: { $0[keyPath: part] == $1[keyPath: part] }, parts: parts)
        codec.standard = ServiceConfiguration()[keyPath: part] == nil ? "off" : nil
        return codec
    }

    /// “a mapping with the keys flaps, within, and quiet_period”
    private static func mapping(with parts: [ConfigurationKey]) -> String {
        let names = parts.map(\.name)
        let last = names.last ?? ""
        return names.count < 3
            ? "a mapping with the keys \(names.joined(separator: " and "))"
            : "a mapping with the keys \(names.dropLast().joined(separator: ", ")), and \(last)"
    }
}

extension Optional {
    /// The value, or `other` if it is nil; for changing one part of it.
    subscript(or other: Wrapped) -> Wrapped {
        get { self ?? other }
        set { self = newValue }
    }
}

extension Int64 {
    /// The number of nanoseconds as a duration.
    var asDuration: Duration {
        get { .nanoseconds(self) }
        set { self = newValue.nanoseconds }
    }
}

/// The value is not what its key expects, and there is nothing to add.
struct Unexpected: Error {}

private struct TooLong: Error, CustomStringConvertible {
    let text: String
    let maxDuration: Duration
    var description: String {
        "the duration \"\(text.escapingControls)\" is too long: the maximum is \(maxDuration.notation)"
    }
}

private struct NotPositive: Error, CustomStringConvertible {
    let text: String
    var description: String { "the duration \"\(text.escapingControls)\" must be above 0, such as 250ms or 1s" }
}
