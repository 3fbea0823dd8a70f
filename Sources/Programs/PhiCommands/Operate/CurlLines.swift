import PhiAccrual
import PhiRoles

/// The commands that `phi invite --http` prints. A shell can run each of them as it is.
struct CurlLines {
    private let token: BearerToken
    /// The URL of each detector, without a slash at its end.
    private let urls: [String]

    init(_ token: BearerToken, to urls: [String]) {
        self.token = token
        self.urls = urls.map { Self.escaped($0.hasSuffix("/") ? String($0.dropLast()) : $0, keeping: ":/%[]@+=,") }
    }

    /// Whether the text is a URL of HTTP without a query.
    static func isURL(_ text: String) -> Bool { text.wholeMatch(of: /https?:\/\/[^\/?#@\s]+(\/[^?#\s]*)?/) != nil }

    /// They send one heartbeat for a node that the pattern covers. Its name has the machine's name, if the pattern allows that.
    func sending(for pattern: String) -> [String] {
        let group = pattern.prefix { $0 != "/" }
        let name = pattern.drop { $0 != "/" }.dropFirst()
        let path = "\(Self.example(of: group, with: "app"))/\(Self.example(of: name, with: "$(uname -n)"))"
        return urls.map { line("-fsS -m 5", "\($0)/heartbeat/\(path)?every=1s") }
    }

    /// Any detector will do for following.
    var following: [String] { urls.prefix(1).map { line("-fsSN", "\($0)/api/v1/events?view=members") } }

    private func line(_ options: String, _ url: String) -> String {
        "curl \(options) -H 'Authorization: Bearer \(token.text)' \"\(url)\""
    }

    /// A text that the pattern matches. The word takes the place of its first star.
    private static func example(of pattern: Substring, with word: String) -> String {
        let plain = pattern.replacing(/\[([^!^\]])[^\]]*\]/) { $0.1 }.replacing("?", with: "1")
        let parts = plain.split(separator: "*", omittingEmptySubsequences: false)
            .map { escaped(String($0), keeping: "") }
        return parts.count > 1 ? parts[0] + word + parts.dropFirst().joined() : parts.joined()
    }

    /// Percent-encoding also leaves nothing that a shell would expand between double quotes.
    private static func escaped(_ text: String, keeping others: String) -> String {
        text.percentEncoded(keeping: "-._~" + others)
    }
}
