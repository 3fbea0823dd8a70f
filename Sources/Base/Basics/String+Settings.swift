// How people write settings. Keys, variables, and options share these rules.

extension StringProtocol {
    /// Without white space at both ends, such as the CR of a variable from a file of Windows.
    package var trimmedSetting: String {
        var text = Substring(self).drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return String(text)
    }

    /// What a word for yes or no says, in any letter case; nil for all other texts.
    package var asSwitch: Bool? {
        switch trimmedSetting.lowercased() {
        case "true", "yes", "on", "enabled": true
        case "false", "no", "off", "none", "never", "disabled": false
        default: nil
        }
    }

    /// Like `asSwitch`, for a setting that can only be true or false, where 1 and 0 have no other meaning.
    package var asFlag: Bool? { asSwitch ?? ["1": true, "0": false][trimmedSetting] }

    /// The endpoints or URLs in a list with commas or white space. Only a scheme begins a new one, so a path may have both.
    package var addressesInList: [String] {
        listItems { rest in
            let scheme = rest.prefix(16).prefix { $0.isLetter || $0.isNumber }
            return !scheme.isEmpty && rest[scheme.endIndex...].hasPrefix("://")
        }
    }

    /// Splits a list at commas and white space, but only before a text at which `beginsItem` is true.
    package func listItems(_ beginsItem: (Substring) -> Bool) -> [String] {
        func isSeparator(_ character: Character) -> Bool { character == "," || character.isWhitespace }
        var rest = Substring(self).drop(while: isSeparator)
        var items: [Substring] = []
        while !rest.isEmpty {
            let word = rest.prefix { !isSeparator($0) }
            if let last = items.last, !beginsItem(rest) {
                items[items.count - 1] = rest.base[last.startIndex..<word.endIndex]
            } else {
                items.append(word)
            }
            rest = rest[word.endIndex...].drop(while: isSeparator)
        }
        return items.map(String.init)
    }
}
