/// Which redirects a probe follows.
package enum RedirectRule: Hashable, Sendable {
    /// Those within the host that it asked first, as kubelet does. Source: Kubernetes, pkg/probe/http/http.go.
    case withinHost
    /// The same for a URL with `follow_redirects: false`. It sends no secret to another port.
    case stopAtOtherHost
    /// Those that a browser follows, to any host. A status that the user has listed is the answer itself.
    case asVisitor
    /// Those of any status from 300 to 399, as curl does, even if the user has listed it.
    case all

    var leavesHost: Bool { self == .asVisitor || self == .all }
}

/// Where the header `Location` leads.
package enum HTTPLocation: Hashable, Sendable {
    package struct URL: Hashable, Sendable {
        package var text: String
        package var scheme: String
        /// In lower case, and without brackets.
        package var host: String
        /// Nil if neither the URL nor its scheme has one.
        package var port: UInt16?

        package init(_ text: String, scheme: String, host: String, port: UInt16?) {
            self.text = text
            self.scheme = scheme
            self.host = host.lowercased()
            self.port = port
        }
    }
    case url(URL)
    case invalid
}

/// The next request of a probe that follows a redirect.
package struct HTTPRedirect: Hashable, Sendable {
    package var url: HTTPLocation.URL
    /// The number of the probe's redirects, including this one.
    package var count: Int
    /// All cookies that the probe has received, as C strings in the format of libcurl. They need not be UTF-8.
    package var cookies: [[CChar]]

    package init(to url: HTTPLocation.URL, count: Int, cookies: [[CChar]]) {
        self.url = url
        self.count = count
        self.cookies = cookies
    }
}

/// What follows from the status and the headers of an answer.
package enum HTTPOutcome: Hashable, Sendable {
    /// The warning says which redirect is not followed.
    case success(warning: String?)
    case failure(String)
    case follow(HTTPLocation.URL)

    /// As in kubelet, a probe fails at the tenth.
    private static let maxRedirects = 10

    /// - Parameters:
    ///   - location: Nil if the answer has no such header.
    ///   - host: The host that the probe asked first.
    ///   - redirects: The number of redirects that were followed before.
    package init(status: Int, location: HTTPLocation?, to check: HTTPCheck, of host: String, redirects: Int) {
        let isAccepted = check.statuses?.contains(status) ?? (200..<400).contains(status)
        guard let location, check.isRedirect(status) else {
            self = isAccepted ? .success(warning: nil) : .failure("status \(status)")
            return
        }
        switch location {
        case .url(let url) where check.redirects.leavesHost || url.host == host.lowercased():
            self = Self.following(url, status: status, after: redirects)
        case .url(let url):
            let reason = "status \(status) leads to another host, \(url.host)"
            self = isAccepted ? .success(warning: reason) : .failure(reason)
        case .invalid:
            let reason = "status \(status) leads to no valid URL"
            self = isAccepted && !check.redirects.leavesHost ? .success(warning: reason) : .failure(reason)
        }
    }

    private static func following(_ url: HTTPLocation.URL, status: Int, after redirects: Int) -> HTTPOutcome {
        guard ["http", "https"].contains(url.scheme) else {
            return .failure("status \(status) leads to the scheme \(url.scheme)")
        }
        guard redirects + 1 < maxRedirects else { return .failure("stopped after \(maxRedirects) redirects") }
        return .follow(url)
    }
}

extension HTTPCheck {
    /// Whether an answer with this status and a location is a redirect.
    fileprivate func isRedirect(_ status: Int) -> Bool {
        if redirects == .all { return (300..<400).contains(status) }
        return [301, 302, 303, 307, 308].contains(status) && statuses?.contains(status) != true
    }

    /// Whether the credentials and the stated headers go to a URL that a redirect has named.
    /// - Parameter host: The host that the probe asked first.
    package func sendsSecrets(to url: HTTPLocation.URL, from host: String) -> Bool {
        // Kubelet sends its headers wherever it follows a redirect.
        guard redirects != .withinHost else { return true }
        guard url.host == host.lowercased() else { return false }
        let isToSecure = url.scheme == "https"
        return isToSecure == isSecure ? url.port == port : isToSecure
    }
}
