import HeartbeatProtocol

/// Makes the answer of a receiver fit for a log: one short line, without markup and without secrets.
enum Quotation {
    private static let maxBytes = 200
    /// A shorter word of a URL is too common to be a secret, or to be removed from a sentence.
    private static let minSecretLength = 6

    static func of(_ answer: String, hidingSecretsOf receiver: Receiver) -> String {
        var text = Array(answer.utf8)
        // Error pages often repeat the path of the request.
        for secret in secrets(of: receiver).sorted(by: { $0.count > $1.count }) {
            text.replace(secret, with: Array("…".utf8))
        }
        let line = withoutTags(String(decoding: text, as: UTF8.self)).split(whereSeparator: \.isWhitespace).joined(
            separator: " ")
        return line.escapingControls.cut(toBytes: maxBytes)
    }

    private static func secrets(of receiver: Receiver) -> [[UInt8]] {
        let words = receiver.target.utf8.split { !$0.isLetterOrDigit && $0 < 0x80 && !"-_".utf8.contains($0) }
        let path = Array((URLParts(receiver.target)?.path ?? "").utf8)
        let wholes = [path, receiver.secret ?? []].filter { $0.count > 1 }
        return wholes + words.filter { $0.count >= minSecretLength }.map(Array.init)
    }

    /// Of a page in HTML, the title says enough.
    private static func withoutTags(_ text: String) -> String {
        guard text.first(where: { !$0.isWhitespace }) == "<" else { return text }
        if let title = text.firstMatch(of: /<title>([^<]*)/.ignoresCase()) { return String(title.1) }
        return text.replacing(/<[^<>]*>/, with: " ")
    }
}
