import ArgumentParser
import PhiBasics
import PhiInvitations
import PhiPlatform
import PhiZeroMQ

/// Chooses the group and the name of a node: from the options, the machine's invitations, and its host name.
struct NodeNaming {
    let statedGroup: String?
    let statedName: String?

    var invitations: [Invitation] { get throws { try DetectorSearch(for: .heartbeats).invitations() } }

    var needsInvitation: Bool { statedGroup == nil && wholeName == nil }

    var group: String {
        get throws {
            if let group = try statedGroup ?? wholeName?.group ?? invitations.first?.group { return group }
            throw ValidationError(
                "--group is missing: name the node's group, as in --node web/web-1, or run 'phi join' as this user first"
            )
        }
    }

    var identity: NodeIdentity {
        get throws {
            if let wholeName, try wholeName.group == group { return wholeName }
            return try NodeIdentity(group: group, name: statedName ?? invitations.nodeName(in: group))
        }
    }

    private var wholeName: NodeIdentity? {
        guard let parts = statedName?.split(separator: "/", maxSplits: 1), parts.count == 2 else { return nil }
        return try? NodeIdentity(group: String(parts[0]), name: String(parts[1]))
    }

    /// Why the detector will refuse this node, as far as the machine's invitations show that.
    func refusal(at detectors: [Endpoint]) -> String? {
        let search = DetectorSearch(for: .heartbeats, node: try? identity)
        return detectors.compactMap(search.refusal).first
    }
}

extension Invitation {
    fileprivate var parts: [(group: String, name: String)] {
        patterns.map { $0.split(separator: "/") }.map { (String($0[0]), String($0[1])) }
    }

    /// That of the first pattern; nil if it has a wildcard.
    var group: String? { parts.first.flatMap { isLiteral($0.group) ? $0.group : nil } }
}

extension [Invitation] {
    /// The one node that the first invitation for this group names, or else the host name up to its first dot.
    func nodeName(in group: String) -> String {
        let names = map { $0.parts.filter { $0.group == group }.map(\.name) }.first { !$0.isEmpty } ?? []
        return names.count == 1 && isLiteral(names[0]) ? names[0] : String(Machine.name.prefix { $0 != "." })
    }

    /// The nodes whose default names a join has changed.
    func renamedNodes(after former: [Invitation]) -> [(old: String, new: String)] {
        Set(former.compactMap(\.group)).sorted()
            .map { (old: "\($0)/\(former.nodeName(in: $0))", new: "\($0)/\(nodeName(in: $0))") }
            .filter { $0.old != $0.new }
    }
}

private func isLiteral(_ part: String) -> Bool { !part.contains { "*?[\\".contains($0) } }
