import PhiAccrual
import PhiConfiguration
import PhiEvents

// How the URLs of pings and of heartbeats name a node and its labels.

extension NodeIdentity {
    /// Takes the group and the name from the front of a path.
    /// - Parameter example: A valid path, for the error.
    init(takenFrom segments: inout ArraySlice<Substring>, example: String) throws {
        guard let group = segments.popFirst(), let name = segments.popFirst() else {
            throw ControlError(.malformed, "the path needs a group and a node: write, for example, \(example)")
        }
        guard let group = Parameters.decoded(group, plus: "+"), let name = Parameters.decoded(name, plus: "+") else {
            throw ControlError(.malformed, "the name is not UTF-8, or has a % without two hexadecimal digits")
        }
        try self.init(group: group, name: name)
    }
}

extension [String: String] {
    private static let maxLabels = 16

    /// - Parameter text: The value of the parameter `label`, such as `team=storage`.
    mutating func add(label text: String) throws {
        let label = try LabelPattern(text)
        guard let value = label.value else {
            throw ControlError(
                .malformed,
                "the label \"\(text.escapingControls)\" has no value: write, for example, label=team=storage")
        }
        guard count < Self.maxLabels else {
            throw ControlError(.malformed, "there are too many labels: send at most \(Self.maxLabels)")
        }
        self[label.name] = value
    }
}
