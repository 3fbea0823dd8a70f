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
    /// When their planned absence ends at the latest; nil for other requests.
    package var until: Timestamp?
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
    package init(node: String) { self.node = node }
}

/// Answer to `record`.
package struct RecordAnswer: Codable, Hashable, Sendable {
    package var folder: String
    /// Path of the file that is being written; nil while no recording is written.
    package var file: String?
    package init(folder: String, file: String?) { (self.folder, self.file) = (folder, file) }
}
