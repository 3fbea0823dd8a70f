import PhiEvents

// Answers to requests that are carried out at once.

/// Answer to `pause`.
package struct PauseAnswer: Codable, Hashable, Sendable {
    /// As `group/name`.
    package var node: String
    package var until: Timestamp
    package init(node: String, until: Timestamp) { (self.node, self.until) = (node, until) }
}

/// Answer to `pause`, `resume`, and `forget` for a selection of nodes.
package struct SelectionAnswer: Codable, Hashable, Sendable {
    /// Number of nodes that the request changed.
    package var nodes: Int
    /// When the first of their pauses ends; nil for other requests.
    package var until: Timestamp?
    /// For `forget`: how many of them the configuration expects; nil if none.
    package var expected: Int?
    /// For `forget`: how many of them were still sending heartbeats; nil if none.
    package var sending: Int?
    /// For `forget` by state, whose client cannot know which nodes that were. In no particular order.
    package var removed: [ForgetAnswer]?
    package init(nodes: Int, until: Timestamp? = nil) { (self.nodes, self.until) = (nodes, until) }
}

/// Answer to `resume`.
package struct ResumeAnswer: Codable, Hashable, Sendable {
    package var node: String
    /// Whether the node was paused until now.
    package var wasPaused: Bool
    package init(node: String, wasPaused: Bool) { (self.node, self.wasPaused) = (node, wasPaused) }
    private enum CodingKeys: String, CodingKey {
        case node
        case wasPaused = "was_paused"
    }
}

/// Answer to `forget`: the service no longer watches the node.
package struct ForgetAnswer: Codable, Hashable, Sendable {
    package var node: String
    /// True if the configuration expects the node, so that it returns at the next start or reload; otherwise nil.
    package var expected: Bool?
    /// True if the node was still sending heartbeats; otherwise nil.
    package var sending: Bool?
    package init(node: String, isExpected: Bool = false, isSending: Bool = false) {
        sending = isSending ? true : nil
        self.node = node
        expected = isExpected ? true : nil
    }
}

/// Answer to `backup`.
package struct BackupAnswer: Codable, Hashable, Sendable {
    /// When the copy was begun. That identifies it in further requests.
    package var from: Timestamp
    /// Of the whole copy, in bytes; nil while the detector is still making it.
    package var size: Int?
    /// Its bytes from the requested offset on, in Base64.
    package var data: String
    /// The fingerprint of the detector's key, and the file that has this key. Only the first answer of a detector with a key has them.
    package var key: String?
    package var keyFile: String?

    private enum CodingKeys: String, CodingKey {
        case from, size, data, key
        case keyFile = "key_file"
    }

    package init(from: Timestamp, size: Int? = nil, data: String = "") {
        self.from = from
        self.size = size
        self.data = data
    }
}

/// Answer to `record`.
package struct RecordAnswer: Codable, Hashable, Sendable {
    package var folder: String
    /// Path of the file that is being written; nil while no recording is written.
    package var file: String?
    package init(folder: String, file: String?) { (self.folder, self.file) = (folder, file) }
}
