import PhiPlatform

/// What Phi needs to know of a URL. libcurl parses it again when it connects.
package struct URLParts {
    package let scheme: String
    /// Whether it has a user name or a password.
    package let hasLogin: Bool
    /// Without the brackets of an IPv6 address.
    package let host: String
    /// Empty, or beginning with a slash.
    package let path: String
    package let hasQuery: Bool

    // A literal is compiled each time it is evaluated, and each group may have receivers.
    private nonisolated(unsafe) static let form =
        /([a-z]+):\/\/([^\/?#]*@)?(?:([^\/?#:\[\]@]+)|\[([0-9A-Fa-f:.]+)\])(?::([0-9]+))?(\/[^?#]*)?(\?[^#]*)?/

    /// Nil for a text with spaces, control characters, a fragment, or an invalid port.
    package init?(_ text: String) {
        guard text.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }), let match = text.wholeMatch(of: Self.form),
            let port = UInt16(match.5 ?? "1"), port > 0
        else { return nil }
        scheme = String(match.1)
        hasLogin = match.2 != nil
        host = String(match.3 ?? match.4 ?? "")
        path = String(match.6 ?? "")
        hasQuery = match.7 != nil
    }

    package var isHTTP: Bool { scheme == "http" || scheme == "https" }
    package var isLoopback: Bool { host == "localhost" || InternetAddress(host)?.isLoopback == true }
}
