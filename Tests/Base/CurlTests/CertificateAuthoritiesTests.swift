import PhiCurl
import Testing

@Suite struct `The certificate authorities` {
    private let debian = "/etc/ssl/certs/ca-certificates.crt"

    private func found(chosen: String? = nil, variables: [String: String] = [:], files: Set<String>)
        -> CertificateAuthorities
    {
        CertificateAuthorities(
            chosen: chosen, builtIn: "/built/in.pem", variable: { variables[$0] }, exists: files.contains)
    }

    @Test func `are those of libcurl where its file exists`() {
        let authorities = found(files: ["/built/in.pem", debian])
        #expect(authorities.file == "/built/in.pem" && !authorities.isChosen)
    }

    @Test(arguments: ["/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"])
    func `are found on another distribution`(file: String) {
        #expect(found(files: [file]).file == file)
    }

    @Test func `come from the setting, and then from the variables, even if that file is missing`() {
        let both = ["SSL_CERT_FILE": "/ssl.pem", "CURL_CA_BUNDLE": "/curl.pem"]
        #expect(found(chosen: "/own.pem", variables: both, files: [debian]).file == "/own.pem")
        #expect(found(variables: both, files: [debian]).file == "/ssl.pem")
        let last = found(variables: ["CURL_CA_BUNDLE": "/curl.pem"], files: [debian])
        #expect(last.isChosen && last.unreadable == "no certificate authorities in /curl.pem")
    }

    @Test func `say what to install where there are none`() {
        #expect(found(files: []).unreadable.hasSuffix("/built/in.pem: install ca-certificates, or set SSL_CERT_FILE"))
    }
}
