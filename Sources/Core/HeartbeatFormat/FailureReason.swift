import Basics

/// Why a probe of a node failed, such as `status 503`. It is no heartbeat and changes no verdict: a detector only quotes it.
///
/// Its frame is that of a long heartbeat with flag 8. In place of the labels it has the key `reason`.
package struct FailureReason: Hashable, Sendable {
    package let node: NodeIdentity
    /// Without control characters.
    package let text: String

    /// Even if JSON must escape all of them, the frame stays below `HeartbeatFrame.maximumSize`.
    package static let maxBytes = 200
    private static let flags: UInt8 = 2 | 8
    private static let flagsOffset = 11

    package init(_ text: String, of node: NodeIdentity) {
        (self.node, self.text) = (node, text.escapingControls.prefix(bytes: Self.maxBytes))
    }

    /// One line that fits into a reason: the heading, and the end of a program's output, where its error is. Nil if both are empty.
    package static func summary(_ heading: String?, output: String) -> String? {
        let line = output.split(whereSeparator: \.isWhitespace).joined(separator: " ").escapingControls
        guard !line.isEmpty else { return heading }
        let start = heading.map { $0 + ": " } ?? ""
        let room = maxBytes - start.utf8.count
        guard line.utf8.count > room else { return start + line }
        let ellipsis = "…"
        return start + ellipsis + String(String(line.reversed()).prefix(bytes: room - ellipsis.utf8.count).reversed())
    }

    /// Nil for any other frame.
    package init?(decoding frame: UnsafeRawBufferPointer) {
        guard frame.count > HeartbeatFrame.compactSize, frame[Self.flagsOffset] == Self.flags else { return nil }
        var plain = Array(frame)
        plain[Self.flagsOffset] = 2
        let announcement = try? plain.withUnsafeBytes { bytes in
            let tail = UnsafeRawBufferPointer(rebasing: bytes[HeartbeatFrame.compactSize...])
            return try NodeAnnouncement(decoding: tail, key: HeartbeatFrame.decode(bytes).heartbeat.key)
        }
        guard let announcement, let text = announcement.labels["reason"], !text.isEmpty else { return nil }
        self.init(text, of: announcement.identity)
    }

    package var frame: [UInt8] {
        guard let announcement = try? NodeAnnouncement(identity: node, labels: ["reason": text]) else { return [] }
        var frame = HeartbeatFrame.encode(Heartbeat(key: announcement.key, sequence: 0), announcing: announcement)
        frame[Self.flagsOffset] = Self.flags
        return frame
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
}
