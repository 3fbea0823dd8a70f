import Basics

/// Why a probe of a node failed, such as `status 503`. It is no heartbeat and changes no verdict: a detector only quotes it.
///
/// It travels in a `SideFrame`.
package struct FailureReason: Hashable, Sendable {
    package let node: NodeIdentity
    /// Without control characters.
    package let text: String

    /// Even if JSON must escape all of them, the frame stays below `HeartbeatFrame.maximumSize`.
    package static let maxBytes = 200

    package init(_ text: String, of node: NodeIdentity) {
        (self.node, self.text) = (node, text.hidingTokens.escapingControls.prefix(bytes: Self.maxBytes))
    }

    /// One line that fits into a reason: the heading, and the end of a program's output, where its error is. Nil if both are empty.
    package static func summary(_ heading: String?, output: String) -> String? {
        let line = output.withoutTerminalCodes.hidingTokens.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            .escapingControls
        guard !line.isEmpty else { return heading }
        let start = heading.map { $0 + ": " } ?? ""
        return start + line.end(bytes: maxBytes - start.utf8.count)
    }

    /// Nil for a frame of another kind.
    package init?(_ frame: SideFrame) {
        guard frame.kind == .reason, let text = frame.node.labels["reason"] else { return nil }
        self.init(text, of: frame.node.identity)
    }

    package var frame: [UInt8] {
        guard let announcement = try? NodeAnnouncement(identity: node, labels: ["reason": text]) else { return [] }
        return SideFrame(.reason, announcement).bytes
    }
}

extension String {
    /// The first characters that fit into so many bytes of UTF-8.
    package func prefix(bytes limit: Int) -> String {
        var size = 0
        return String(
            prefix { character in
                size += character.utf8.count
                return size <= limit
            })
    }

    /// The text if it fits into so many bytes of UTF-8, and otherwise an ellipsis and its last characters.
    func end(bytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        let ellipsis = "…"
        var size = ellipsis.utf8.count
        let kept = reversed().prefix { character in
            size += character.utf8.count
            return size <= limit
        }
        return ellipsis + String(kept.reversed())
    }
}
