import PhiCIdn

/// The ASCII form of an international host name, such as `xn--bcher-kva.example` for `bücher.example` (RFC 5891).
///
/// libcurl can convert names only in a UTF-8 locale, and a service has no locale. So Phi calls libidn2 itself, which libcurl loads anyway.
package enum Punycode {
    /// Nil for a name that is in ASCII already, and for one that is too long, or has a character that no name may have.
    package static func host(_ name: String) -> String? {
        guard !isASCII(name) else { return nil }
        var converted: UnsafeMutablePointer<CChar>?
        let code = idn2_to_ascii_8z(name, &converted, Int32(IDN2_NONTRANSITIONAL.rawValue))
        guard code == IDN2_OK.rawValue, let converted else { return nil }
        defer { idn2_free(converted) }
        return String(cString: converted)
    }

    /// What to tell a user whose host name DNS cannot know; nil for a name in ASCII.
    package static func advice(on name: String) -> String? {
        guard !isASCII(name) else { return nil }
        return "write it in ASCII" + (host(name).map { ", as \($0)" } ?? "")
    }

    private static func isASCII(_ name: String) -> Bool { name.unicodeScalars.allSatisfy(\.isASCII) }
}
