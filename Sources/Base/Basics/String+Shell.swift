extension String {
    /// The text as one argument of a command that the user pastes into a shell.
    package var quotedForShell: String {
        let isPlain = allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_./=,:@".contains($0)) }
        guard !isPlain || isEmpty else { return self }
        // Within quotes, the shell fish treats a backslash as an escape.
        return "'" + unicodeScalars.map { $0 == "'" || $0 == "\\" ? "'\\\($0)'" : String($0) }.joined() + "'"
    }
}
