/// A set of words that ignores the case of ASCII letters. A look-up does not allocate, because logs need one for each word.
struct WordList {
    /// The words in small letters, at the index of their length in bytes.
    private var wordsByLength: [[[UInt8]]] = []

    /// - Parameter words: They have spaces between them.
    init(_ words: String) {
        for word in words.utf8.split(separator: UInt8(ascii: " ")) {
            while wordsByLength.count <= word.count { wordsByLength.append([]) }
            wordsByLength[word.count].append(word.map(\.lowercasedASCII))
        }
    }

    func contains(_ word: UnsafeRawBufferPointer) -> Bool {
        guard word.count < wordsByLength.count else { return false }
        return wordsByLength[word.count].contains { $0.elementsEqual(word) { $0 == $1.lowercasedASCII } }
    }
}
