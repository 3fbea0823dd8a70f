import PhiNotifications
import PhiPlatform

/// The URL under which people reach the live page. Messages link to it.
package enum ExternalURL: Hashable, Sendable, CustomStringConvertible {
    /// That of the process's own HTTP server, if it has one.
    case automatic
    case off
    case given(String)

    /// Nil unless the text is `auto`, a word for no, or a URL of HTTP without a login, a query, or a fragment.
    init?(_ text: String) {
        if WrittenValue.isAuto(text) {
            self = .automatic
        } else if text.asSwitch == false {
            self = .off
        } else if let url = URLParts(text), url.isHTTP, !url.hasLogin, !url.hasQuery, text.utf8.count <= 500,
            text.allSatisfy(\.isASCII)
        {
            self = .given(text)
        } else {
            return nil
        }
    }

    package var description: String {
        switch self {
        case .automatic: "auto"
        case .off: "off"
        case .given(let url): url
        }
    }

    /// The origin of the alerts of a process that serves the page at this address.
    package func origin(scope: String, servingAt address: String?) -> PhiNotifications.Origin {
        let page = resolved(servingAt: address)
        // The name of a container is its id, which no name server knows.
        let hasPrivateName = page?.contains(/\/\/(localhost|[0-9a-f]{12}):/) == true
        let isLocal = address.flatMap(HTTPAddress.init)?.isLoopback == true || hasPrivateName
        return .init(scope: scope, page: page, isPageLocal: self == .automatic && isLocal)
    }

    /// - Parameter address: Where the process serves the page, as `HOST:PORT`; nil if it serves none.
    package func resolved(servingAt address: String?) -> String? {
        switch self {
        case .off: return nil
        case .given(let url): return url
        case .automatic:
            guard let own = address.flatMap(HTTPAddress.init), own.port != 0 else { return nil }
            let isEveryInterface = own.host == "0.0.0.0" || own.host == "::"
            return isEveryInterface ? "http://\(Machine.name):\(own.port)/" : "http://\(own)/"
        }
    }
}
