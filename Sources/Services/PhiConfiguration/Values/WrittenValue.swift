import PhiAccrual
import PhiPlatform

/// How each kind of single value may be written. All keys of a kind share the rule.
enum WrittenValue {
    /// A path, in which `~` is a home folder.
    /// - Throws: For a word for yes or no, or a variable. Either would become a folder of that name.
    static func path(_ text: String) throws -> String {
        guard text.asSwitch == nil, !text.isEmpty else { throw Unexpected() }
        guard text.asFlag == nil else { throw DigitAsPath(text: text) }
        let path = text.expandingHome
        guard !path.hasPrefix("$"), !path.hasPrefix("~") else { throw UnexpandedPath(text: text) }
        return path
    }

    /// Whether a text means that there is no name. Other words for no, such as `no`, are also common names.
    static func isNoName(_ text: String) -> Bool { ["none", "off", "false"].contains(text.lowercased()) }

    static func isAuto(_ text: String) -> Bool { text.lowercased() == "auto" }

    /// Also `10_000`, `10,000`, and `1e+06`, as Helm prints a million. `10.000` is ambiguous.
    static func wholeNumber(_ text: String, in range: ClosedRange<Int>) throws(Unexpected) -> Int {
        var number = Int(text)
        if number == nil, text.utf8.count < 32 {
            if text.wholeMatch(of: grouped) != nil {
                number = Int(text.filter(\.isNumber))
            } else if text.wholeMatch(of: scientific) != nil {
                number = Double(text).flatMap { Int(exactly: $0) }
            }
        }
        guard let number, range.contains(number) else { throw Unexpected() }
        return number
    }

    // A literal is compiled each time it is evaluated. Threads can share one that has no closures.
    private nonisolated(unsafe) static let grouped = /[0-9]{1,3}([_, ][0-9]{3})+/
    private nonisolated(unsafe) static let scientific = /[0-9]+(\.0|(\.[0-9]+)?[eE]\+?[0-9]+)/

    /// Above 0 and at most 1: `0.25` or `25%`.
    static func share(_ text: String) throws(Unexpected) -> Double {
        let share = text.hasSuffix("%") ? Double(text.dropLast().trimmedSetting).map { $0 / 100 } : Double(text)
        guard let share, share > 0, share <= 1 else { throw Unexpected() }
        return share
    }

    /// The names in a text: between its commas and line breaks if it has a comma, or else its words.
    static func names(_ text: String) -> [String] {
        guard !isNoName(text.trimmedSetting) else { return [] }
        let hasCommas = text.contains(",")
        return text.split { hasCommas ? $0 == "," || $0.isNewline : $0.isWhitespace }
            .map(\.trimmedSetting).filter { !$0.isEmpty }
    }

    /// The levels in a text such as `suspect=mistakes=1/1d, within=5s, evict=phi=12`.
    static func levels(_ text: String) -> [String] {
        guard let equals = text.firstIndex(of: "=") else { return [text] }
        let items = text[equals...].dropFirst().listItems { rest in
            rest.prefix { $0 != "," && !$0.isWhitespace }.count { $0 == "=" } > 1
        }
        return ["\(text[..<equals].trimmedSetting)=\(items.first ?? "")"] + items.dropFirst()
    }

    /// Whether a text continues a policy. Between brackets or braces, YAML cuts a policy at its commas.
    static func continuesPolicy(_ text: String) -> Bool {
        ["within=", "after=", "initially="].contains { text.hasPrefix($0) } && text.count { $0 == "=" } == 1
    }
}

private struct DigitAsPath: Error, CustomStringConvertible {
    let text: String
    var description: String { "\"\(text)\" may be a switch or a path: write none, or a path such as ./\(text)" }
}

private struct UnexpandedPath: Error, CustomStringConvertible {
    let text: String
    var description: String {
        let cause = text.hasPrefix("$") ? "a variable, which Phi does not replace" : "an unknown home directory"
        return "\"\(text.escapingControls)\" begins with \(cause): write the whole path, or put ./ before it"
    }
}
