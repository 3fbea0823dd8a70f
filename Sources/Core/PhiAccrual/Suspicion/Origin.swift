/// The nodes that a policy applies to.
package enum PolicyScope: Hashable, Sendable, CustomStringConvertible {
    case everyone
    case group(String)
    case node(NodeIdentity)

    package var description: String {
        switch self {
        case .everyone: "all nodes"
        case .group(let name): "group \(name)"
        case .node(let identity): identity.description
        }
    }

    package func covers(_ identity: NodeIdentity) -> Bool {
        switch self {
        case .everyone: true
        case .group(let name): identity.group.utf8.elementsEqual(name.utf8)
        case .node(let node): identity == node
        }
    }

    // Compares bytes, as `NodeIdentity` does.
    package static func == (a: PolicyScope, b: PolicyScope) -> Bool {
        switch (a, b) {
        case (.everyone, .everyone): true
        case (.group(let a), .group(let b)): a.utf8.elementsEqual(b.utf8)
        case (.node(let a), .node(let b)): a == b
        default: false
        }
    }
    package func hash(into hasher: inout Hasher) {
        switch self {
        case .everyone: hasher.combine(0)
        case .group(let name): for byte in name.utf8 { hasher.combine(byte) }
        case .node(let identity): hasher.combine(identity)
        }
    }
}

/// Where a policy was set, and the nodes that it applies to.
package struct Origin: Hashable, Sendable, CustomStringConvertible {
    /// In rising precedence: of two policies for the same scope, the later source overrides the earlier one.
    package enum Source: String, Hashable, Sendable, CaseIterable {
        case standard = "default"
        case file
        case environment
        case option
        /// Set by `phi tune` while the service runs.
        case tune
        /// The timeout that the detector gives a job. No table of policies has it.
        case job
    }
    package var source: Source
    package var scope: PolicyScope

    package init(_ source: Source, for scope: PolicyScope = .everyone) { (self.source, self.scope) = (source, scope) }

    package var description: String {
        switch scope {
        case .everyone: source.rawValue
        case .group(let name): "\(source.rawValue), group \(name)"
        case .node(let identity): "\(source.rawValue), node \(identity)"
        }
    }
}
