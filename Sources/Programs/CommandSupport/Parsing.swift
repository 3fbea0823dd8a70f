import ArgumentParser
import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// Option values parse themselves and describe their own errors. The argument parser only passes these on.
package enum Parsing {
    /// Parses a duration with its unit, above 0.
    package static func duration(_ text: String) throws -> Duration {
        let duration = try explained { try Duration(parsing: text) }
        guard duration > .zero else {
            throw ValidationError("the duration \"\(text)\" must be above 0, such as 250ms or 1s")
        }
        return duration
    }

    /// Parses a label such as `zone=a`.
    package static func label(_ text: String) throws -> Label {
        guard let equals = text.firstIndex(of: "="), equals != text.startIndex else {
            throw ValidationError(
                "label \"\(text)\" does not have the form NAME=VALUE: write, for example, 'zone=eu-1'")
        }
        return Label(name: String(text[..<equals]), value: String(text[text.index(after: equals)...]))
    }

    /// A path, in which `~` is a home folder; nil for a word for no.
    package static func optionalPath(_ text: String) -> String? {
        text.asSwitch == false ? nil : text.trimmedSetting.expandingHome
    }

    /// Turns a library's error into a validation error, which ends the command with exit status 64.
    package static func explained<Value>(_ body: () throws -> Value) throws -> Value {
        do { return try body() } catch { throw ValidationError("\(error)") }
    }
}

package struct Label: Sendable {
    package var name: String
    package var value: String
}

extension [Label] {
    /// A sentence for each label that a later one with the same name would replace.
    package var conflicts: [String] {
        filter { label in last { $0.name == label.name }?.value != label.value }.map {
            "the label \($0.name) is given twice, but takes only one value: remove --label \($0.name)=\($0.value)"
        }
    }
}

extension Endpoint: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument.trimmedSetting) }
}

/// One value of a repeatable option: an endpoint, or several with commas.
package struct EndpointList: ExpressibleByArgument, Sendable {
    package let endpoints: [Endpoint]

    package init?(argument: String) {
        endpoints = argument.addressesInList.map { Endpoint($0) }
        if endpoints.isEmpty { return nil }
    }
}

extension Sequence<Endpoint> {
    package func joined(separator: String = "") -> String { map(\.address).joined(separator: separator) }
}
