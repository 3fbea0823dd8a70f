import PhiPlatformFoundation

extension String {
    /// The text for a header, as RFC 2047 encodes it. Each word has whole characters, and fits into a line of 76 characters together
    /// with the name of its header.
    var encodedWords: [String] {
        var words: [[UInt8]] = [[]]
        for scalar in unicodeScalars {
            if words[words.count - 1].count + scalar.utf8.count > 39 { words.append([]) }
            words[words.count - 1] += scalar.utf8
        }
        return words.map { "=?utf-8?B?\(Data($0).base64EncodedString())?=" }
    }
}
