import PhiCCurl
import PhiPlatform

/// The file with the authorities that a TLS connection trusts.
///
/// libcurl knows only the path of the system on which it was built, and a wheel carries it to other distributions.
package struct CertificateAuthorities: Equatable, Sendable {
    package let file: String
    /// Whether the user named the file. Then nothing else is trusted.
    package let isChosen: Bool

    /// Of Debian, Ubuntu, and Arch; of Fedora and Red Hat (two); of SUSE; of Alpine and macOS.
    private static let usualFiles = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem",
    ]

    /// A file that the user named applies even if it is missing: a typing error must not widen the trust.
    package init(chosen: String?, builtIn: String?, variable: (String) -> String?, exists: (String) -> Bool) {
        let named = chosen ?? variable("SSL_CERT_FILE") ?? variable("CURL_CA_BUNDLE")
        let candidates = (builtIn.map { [$0] } ?? []) + Self.usualFiles
        file = named ?? candidates.first(where: exists) ?? candidates[0]
        isChosen = named != nil
    }

    /// Those of this machine at this moment, so a service needs no restart after they were installed.
    package static func current(chosen: String? = nil) -> Self {
        let builtIn = curl_version_info(CURLVERSION_FIRST).pointee.cainfo.map { String(cString: $0) }
        return Self(chosen: chosen, builtIn: builtIn, variable: environmentValue) { access($0, R_OK) == 0 }
    }

    /// - Parameter easy: A transfer of libcurl.
    package func apply(to easy: UnsafeMutableRawPointer?) {
        phi_curl_set_pointer(easy, CURLOPT_CAINFO, file)
        // Otherwise the authorities in the system's folder would be trusted, too.
        if isChosen { phi_curl_set_pointer(easy, CURLOPT_CAPATH, nil) }
    }

    /// What `CURLE_SSL_CACERT_BADFILE` means, for people.
    package var unreadable: String {
        "no certificate authorities in \(file)" + (isChosen ? "" : ": install ca-certificates, or set SSL_CERT_FILE")
    }
}
