/// A cookie that a probe has received, as libcurl lists it.
struct ReceivedCookie {
    let name: Substring
    private let domain: String
    private let includesSubdomains: Bool
    private let path: Substring
    private let needsTLS: Bool
    /// In Unix seconds; 0 if it does not expire.
    private let expiry: Int64

    /// - Parameter line: A C string with seven fields between tabs. Source: curl, “HTTP Cookies”.
    init?(_ line: [CChar]) {
        let text = String(decoding: line.dropLast().map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
        let fields = text.trimmingPrefix("#HttpOnly_").split(separator: "\t", omittingEmptySubsequences: false)
        guard fields.count >= 6, let expiry = Int64(fields[4]) else { return nil }
        domain = fields[0].trimmingPrefix(".").lowercased()
        includesSubdomains = fields[1] == "TRUE"
        path = fields[2]
        needsTLS = fields[3] == "TRUE"
        self.expiry = expiry
        name = fields[5]
    }

    /// Whether a request has this cookie (RFC 6265, section 5.4). For libcurl, this machine is as safe as TLS.
    ///
    /// - Parameter host: In lower case.
    func isSent(to host: String, path: Substring, isSecure: Bool, atUnixSeconds now: Int64) -> Bool {
        let isInDomain = host == domain || includesSubdomains && host.hasSuffix(".\(domain)")
        let isInPath = path == self.path || path.hasPrefix(self.path.hasSuffix("/") ? self.path : self.path + "/")
        let isSafe = isSecure || ["localhost", "127.0.0.1", "::1"].contains(host)
        return isInDomain && isInPath && (isSafe || !needsTLS) && (expiry == 0 || expiry > now)
    }
}
