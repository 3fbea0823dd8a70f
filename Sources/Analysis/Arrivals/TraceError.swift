import PhiPlainText

/// Why a trace cannot be read, or not beyond some line.
package struct TraceError: Error, Hashable, Sendable, CustomStringConvertible {
    package var file: String  // the given path, or “standard input”
    package var line: Int?  // the first line is 1; nil if the error concerns the whole file
    package var reason: String  // the valid form, and what was found
    /// Whether a trace that was presumed to be in order is not. It can be read without that presumption.
    package var needsSorting = false
    /// Whether it concerns only its line, so that the following lines can be read.
    package var isOfOneLine = false

    package init(file: String, line: Int? = nil, reason: String) {
        (self.file, self.line, self.reason) = (file, line, reason)
    }

    /// One sentence, such as `net.csv.gz, line 17: arrival_ns must be a whole number of nanoseconds, found "12.5"`.
    package var description: String {
        line.map { "\(file), line \($0): \(explanation)" } ?? "\(file): \(explanation)"
    }

    /// The reason, with the remedy if it quotes bytes that are no text.
    package var explanation: String {
        reason.isGarbled ? "\(reason); \u{FFFD} stands for bytes that are not UTF-8: \(TextEncoding.remedy)" : reason
    }
}

/// File contents, made safe for an error message: quoted, shortened, with control characters escaped.
package func quoted(_ found: UnsafeRawBufferPointer, limit: Int = 60) -> String {
    let text = String(decoding: found.prefix(4 * limit), as: UTF8.self).unicodeScalars
    let shown = text.prefix(limit).map { $0.escaped(asASCII: $0.properties.generalCategory == .control) }.joined()
    return "\"" + shown + (text.count > limit || found.count > 4 * limit ? "…\"" : "\"")
}

package func quoted(_ found: String, limit: Int = 60) -> String {
    Array(found.utf8).withUnsafeBytes { quoted($0, limit: limit) }
}
