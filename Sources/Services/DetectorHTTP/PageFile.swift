import HTTPTypes
import HummingbirdCore
import NIOCore
import PhiCharts
import PhiEvents

/// A file of the folder `Page`, which the plugin `PhiEmbedPage` compiles into `pageSources`.
struct PageFile: Sendable {
    private let type: String
    private let body: ByteBuffer

    /// An open page reloads itself when this changes.
    static let version = "\(ProgramVersion.current)+\(pageChecksum)"

    /// By path.
    static let all: [String: PageFile] = pageSources.reduce(into: [:]) { files, source in
        let (name, text) = source
        switch name {
        case "index.html": files["/"] = PageFile("text/html", text.replacing("{version}", with: version))
        case "openapi.yaml":
            files["/api/v1/\(name)"] = PageFile(
                "application/yaml", text.replacing("{version}", with: ProgramVersion.current))
        case "page.css": files["/page/\(name)"] = PageFile("text/css", "\(ChartStyle.css)\n\(PageStyle.css)\n\(text)")
        default: files["/page/\(name)"] = PageFile(name.hasSuffix(".svg") ? "image/svg+xml" : "text/javascript", text)
        }
    }

    private static let policy = """
        default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; \
        form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types charts
        """

    private init(_ type: String, _ text: String) {
        (self.type, body) = (type + "; charset=utf-8", ByteBuffer(string: text))
    }

    func response(_ status: HTTPResponse.Status = .ok) -> Response {
        var response = Response(status, type, body)
        response.headers[.contentSecurityPolicy] = Self.policy
        return response
    }
}
