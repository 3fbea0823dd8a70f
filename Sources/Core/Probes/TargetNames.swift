/// Gives out names of nodes, each once in its group.
package struct TargetNames {
    private struct Name: Hashable {
        var group: String
        var name: String
    }
    private var taken: Set<Name> = []
    /// The last number that was appended to a name.
    private var numbers: [Name: Int] = [:]

    package init() {}

    mutating func reserve(_ name: String, in group: String) { taken.insert(Name(group: group, name: name)) }

    /// Claims the first candidate that is free, or else the last one with a number. A long name is cut.
    /// - Parameter suffix: Ends the name in any case.
    package mutating func claim(_ candidates: [String], suffix: String = "", in group: String) -> String {
        var name = Name(group: group, name: "")
        for candidate in candidates {
            name.name = Self.fitting(candidate, suffix: suffix)
            if taken.insert(name).inserted { return name.name }
        }
        var number = numbers[name] ?? 1
        var numbered = name
        repeat {
            number += 1
            numbered.name = Self.fitting(candidates.last ?? "", suffix: ".\(number)\(suffix)")
        } while !taken.insert(numbered).inserted
        numbers[name] = number
        return numbered.name
    }

    /// The text and the suffix within the 64 bytes of a name.
    package static func fitting(_ text: String, suffix: String = "") -> String {
        var room = 64 - suffix.utf8.count
        let start = text.unicodeScalars.prefix { scalar in
            room -= UTF8.width(scalar)
            return room >= 0
        }
        return String(start) + suffix
    }
}
