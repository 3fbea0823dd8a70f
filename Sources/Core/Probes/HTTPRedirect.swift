/// What follows from the answer to an HTTP probe.
///
/// Kubelet follows redirects within the host that it asked first, and fails at the tenth. A redirect to another host counts as a success, with a warning.
/// Source: Kubernetes, pkg/probe/http/http.go.
package enum HTTPOutcome: Hashable, Sendable {
    case success(warning: String?)
    case failure(String)
    case follow(String)

    private static let maxRedirects = 10

    /// - Parameters:
    ///   - redirect: Where the answer leads, with its host; nil if it leads nowhere.
    ///   - redirects: Number of redirects that were followed before.
    package init(
        status: Int, redirect: (url: String, host: String)?, host: String, redirects: Int
    ) {
        guard (200..<400).contains(status) else {
            self = .failure("status \(status)")
            return
        }
        guard let redirect, [301, 302, 303, 307, 308].contains(status) else {
            self = .success(warning: nil)
            return
        }
        guard redirect.host.lowercased() == host.lowercased() else {
            self = .success(warning: "status \(status) leads to another host, \(redirect.host)")
            return
        }
        self =
            redirects + 1 < Self.maxRedirects
            ? .follow(redirect.url) : .failure("stopped after \(Self.maxRedirects) redirects")
    }
}
