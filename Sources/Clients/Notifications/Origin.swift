import PhiEvents

/// The installation that sends a message.
package struct Origin: Hashable, Sendable {
    /// Its name, as `AlertScope` makes it.
    package var scope: String
    /// The gossip agent that sends. All agents of a cluster have the same scope, so that receivers can merge their alerts.
    package var agent: String?
    /// The detector that sends, if it is in a cluster.
    package var detector: String?
    /// The URL under which people reach its live page; nil if there is none.
    package var page: String?
    /// Whether the page opens only on the detector's machine. Programs still get its URL, but people get no link.
    package let isPageLocal: Bool

    package init(scope: String, page: String?, isPageLocal: Bool = false) {
        self.isPageLocal = isPageLocal
        self.scope = scope
        self.page = page.map { $0.hasSuffix("/") ? $0 : $0 + "/" }
    }

    /// How a message names it.
    var name: String { agent.map { "\($0) in \(scope)" } ?? scope }

    /// Two detectors of a cluster may have the same trouble, such as a full disk. The repair of one must not end the other's alert.
    func scope(of incident: Incident) -> String {
        guard let detector, incident.healthRule?.reach == .detector else { return scope }
        return "\(scope)-\(detector)"
    }

    /// The address of an incident on the live page.
    ///
    /// A subscriber may give an incident another id than the detector that serves the page. So the link also has the subject and the
    /// beginning, by which the page finds the same trouble.
    func link(to incident: Incident) -> String? {
        let began = incident.began.unixNanoseconds / 1_000_000_000
        return page.map {
            "\($0)#incident?id=\(Self.encoded(incident.id))&subject=\(Self.encoded(incident.subject))&at=\(began)"
        }
    }

    var linkToHistory: String? { page.map { $0 + "#history" } }

    private static func encoded(_ text: String) -> String { text.percentEncoded(keeping: "-._/") }
}

extension UInt8 {
    /// In ASCII.
    var isLetterOrDigit: Bool {
        self < 0x80 && (Unicode.Scalar(self).properties.isAlphabetic || (0x30...0x39).contains(self))
    }
}
