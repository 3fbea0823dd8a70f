/// What a status says about a check.
enum Outcome { case success, failure }

/// The words with which tables and logs say whether a check succeeded.
enum StatusWords {
    static let successes = WordList(
        "up ok success successful succeeded pass passed alive online reachable available healthy ready connected active"
    )

    static let failures = WordList(
        "down fail failed failing failure error timeout timedout timed unreachable unavailable offline lost missed overdue dead "
            + "refused unhealthy nok notready disconnected fehler fehlgeschlagen échec Échec erreur errore erro fallo fout"
    )
    static let yes = WordList("true yes t y wahr vrai")
    static let no = WordList("false no f n falsch faux")
    /// These words report a failure as a status. In a sentence, as in “0% packet loss”, they usually mean something else.
    private static let failuresOutsideSentences = WordList("err loss ko inactive fatal critical unknown")
    /// These words report a failure after a negation.
    private static let answers = WordList("answer reply response heartbeat responding reachable received ok connection")
    private static let negations = WordList("no not without")
    /// After a word of failure, these words show that it names a quantity or a setting.
    private static let quantities = WordList("rate count ratio")

    private static let units = WordList("ms s bytes kb mb kbit mbit kbps mbps kb/s mb/s kbit/s mbit/s")

    /// After these words, a number is the code of an answer.
    private static let codeNames = WordList("http status code")

    private static func isHTTPError(_ word: UnsafeRawBufferPointer) -> Bool {
        word.count == 3 && word[0].isOne(of: "45") && word.allSatisfy(\.isDecimalDigit)
    }

    static func isAnswer(_ word: UnsafeRawBufferPointer) -> Bool { successes.contains(word) || yes.contains(word) }

    /// Whether a word reports a failure if it is the status itself.
    static func isFailure(_ word: UnsafeRawBufferPointer) -> Bool {
        failures.contains(word) || failuresOutsideSentences.contains(word)
    }

    /// Whether a word of a sentence reports a failure. `no answer` does; `no error`, `timeout 5s`, and `0 lost` do not.
    static func reportsFailure(
        _ word: UnsafeRawBufferPointer, after before: UnsafeRawBufferPointer = .empty,
        followedBy rest: UnsafeRawBufferPointer = .empty
    ) -> Bool {
        if negations.contains(before) {
            // “Not ready” is a failure, and “no active users” is none.
            return answers.contains(word) || (before.isIgnoringCase("NOT") && successes.contains(word))
        }
        if isHTTPError(word), codeNames.contains(before) || before.starts(with: "HTTP/") { return true }
        guard failures.contains(word), !before.spells("0"), !before.spells("0%") else { return false }
        var rest = LineScanner(rest)
        guard let next = rest.parseWord() else { return true }
        // “Error 502” names a code, “timeout 500” a setting, and “down 464 Mbit” an amount.
        if isHTTPError(LogMessage.bare(next)), !word.isIgnoringCase("TIMEOUT") {
            return !units.contains(rest.parseWord().map(LogMessage.bare) ?? .empty)
        }
        let isAddress = next.count { $0 == UInt8(ascii: ".") } > 1
        return next[0].isDecimalDigit ? isAddress : !quantities.contains(LogMessage.bare(next))
    }

    /// A word of failure counts more than a word of success.
    ///
    /// - Returns: Nil if the sentence has neither.
    static func outcome(ofSentence sentence: UnsafeRawBufferPointer) -> Outcome? {
        var text = LineScanner(sentence)
        var before = UnsafeRawBufferPointer.empty
        var outcome: Outcome?
        while let word = text.parseWord().map(LogMessage.bare) {
            if reportsFailure(word, after: before, followedBy: text.rest) { return .failure }
            if successes.contains(word) { outcome = .success }
            before = word
        }
        return outcome
    }

    /// The letters and symbols of a status, without its numbers: `Reply in 12 ms` and `Reply in 7.5 ms` have the same wording.
    static func wording(of status: some Sequence<UInt8>) -> [UInt8] {
        status.map(\.lowercasedASCII).filter { $0 >= 0x80 || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
    }
}
