import PhiEvents

/// Makes the answer of a receiver fit for a log: one short line, without markup and without secrets.
enum Quotation {
    private static let maxBytes = 200
    /// A shorter word of a URL is too common to be a secret, or to be removed from a sentence.
    private static let minSecretLength = 6

    static func of(_ answer: String, hidingSecretsOf receiver: Receiver) -> String {
        var text = Array(answer.replacing("\\/", with: "/").utf8)  // JSON may escape a slash
        // Error pages often repeat the path of the request.
        for secret in secrets(of: receiver).sorted(by: { $0.count > $1.count }) {
            text.replace(secret, with: Array("…".utf8))
        }
        let plain = withoutTags(String(decoding: text, as: UTF8.self))
        let line = plain.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        // A login travels in Base64.
        let withoutLogins = line.replacing(/\b(Basic|Bearer|AUTH PLAIN|AUTH LOGIN) [A-Za-z0-9+\/=]{8,}/) { "\($0.1) …" }
        return withoutLogins.escapingControls.cut(toBytes: maxBytes)
    }

    private static func secrets(of receiver: Receiver) -> [[UInt8]] {
        let url = receiver.target
        let words = url.utf8.split { !$0.isLetterOrDigit && $0 < 0x80 && !"-_".utf8.contains($0) }
        let values = url.utf8.split(whereSeparator: "/?&=:@".utf8.contains).map(Array.init)
        let parts = words.map(Array.init) + values + values.map { PercentDecoded($0).bytes }
        let wholes = [Array((URLParts(url)?.path ?? "").utf8), receiver.secret ?? []]
        return wholes.filter { $0.count > 1 } + parts.filter { $0.count >= minSecretLength }
    }

    /// Of a page in HTML, the title says enough.
    private static func withoutTags(_ text: String) -> String {
        guard text.first(where: { !$0.isWhitespace }) == "<" else { return text }
        if let title = text.firstMatch(of: /<title>([^<]*)/.ignoresCase()) { return String(title.1) }
        return text.replacing(/<[^<>]*>/, with: " ")
    }
}
