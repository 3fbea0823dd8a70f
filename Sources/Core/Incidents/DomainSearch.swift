import CMath
import PhiAccrual

/// Finds the domains that explain nodes which failed at about the same time.
///
/// It takes time in proportion to these nodes and their labels, whatever the size of the fleet.
struct DomainSearch {
    static let minNodes = 3
    /// Fewer nodes that have nothing in common are no outage of the whole fleet.
    private static let minNodesOfFleet = 10
    /// How often chance may fill some domain so well, if many other nodes are down too.
    private static let maxChance = 1e-4

    struct Finding {
        var domain: Domains.ID
        var nodes: [Fleet.Slot]
        /// Whether it is an incident. Otherwise it may become one, if more of its nodes fail.
        var isConclusive = false
    }

    private let fleet: Fleet
    private let now: Instant
    private var candidates: [Finding]
    private var unexplained: Set<Fleet.Slot>

    /// No node is in two findings.
    static func findings(among nodes: [Fleet.Slot], in fleet: Fleet, at now: Instant) -> [Finding] {
        guard nodes.count >= minNodes else { return [] }
        var search = DomainSearch(nodes, fleet, now)
        // The best domain explains the most nodes with the fewest exceptions.
        var found = search.cover(by: { Double($0 - $1) }, if: { $0 > $1 })
        let others = search.unexplained.count
        for index in found.indices { found[index].isConclusive = search.standsOut(found[index], from: others) }
        return found + search.cover(by: { Double($0) / Double($0 + $1) }, if: { 10 * $0 >= $0 + $1 })
    }

    private init(_ nodes: [Fleet.Slot], _ fleet: Fleet, _ now: Instant) {
        var members: [Domains.ID: [Fleet.Slot]] = [:]
        for slot in nodes {
            for id in fleet[slot].domains where fleet.domains[id].down.count >= Self.minNodes {
                members[id, default: []].append(slot)
            }
        }
        (self.fleet, self.now, unexplained) = (fleet, now, Set(nodes))
        candidates = members.map { Finding(domain: $0.key, nodes: $0.value) }
    }

    /// Gives the unexplained nodes to domains, the best first. Both functions take the numbers of such nodes and of exceptions.
    private mutating func cover(by merit: (Int, Int) -> Double, if suffices: (Int, Int) -> Bool) -> [Finding] {
        let ranked = candidates.compactMap { candidate in
            rest(of: candidate, if: suffices).map {
                let exceptions = fleet.domains[$0.domain].exceptions(at: now)
                return (finding: $0, rank: (-merit($0.nodes.count, exceptions), exceptions, order(of: $0.domain)))
            }
        }
        var found: [Finding] = []
        for (candidate, _) in ranked.sorted(by: { $0.rank < $1.rank }) {
            guard let finding = rest(of: candidate, if: suffices) else { continue }
            unexplained.subtract(finding.nodes)
            found.append(finding)
        }
        return found
    }

    private func rest(of candidate: Finding, if suffices: (Int, Int) -> Bool) -> Finding? {
        let nodes = candidate.nodes.filter(unexplained.contains)
        guard nodes.count >= (candidate.domain == Domains.fleet ? Self.minNodesOfFleet : Self.minNodes),
            suffices(nodes.count, fleet.domains[candidate.domain].exceptions(at: now))
        else { return nil }
        return Finding(domain: candidate.domain, nodes: nodes)
    }

    /// Decides between domains that explain the same: a zone before its racks, and a label before a group, unless it tells no
    /// nodes apart.
    private struct Order: Comparable {
        var kind: Int
        var values = 0
        var subject: String

        static func < (a: Order, b: Order) -> Bool { (a.kind, a.values, a.subject) < (b.kind, b.values, b.subject) }
    }

    private func order(of id: Domains.ID) -> Order {
        let key = fleet.domains[id].key
        switch key {
        case .label(let name, _):
            let isOnAll = fleet.domains[id].watched == fleet.domains[Domains.fleet].watched
            return Order(kind: isOnAll ? 2 : 0, values: fleet.domains.values(of: name), subject: key.subject)
        case .group: return Order(kind: 1, subject: key.subject)
        case .fleet: return Order(kind: 3, subject: key.subject)
        }
    }

    /// Whether few other nodes are down: at most half as many, or too few to fill a domain by chance.
    private func standsOut(_ finding: Finding, from others: Int) -> Bool {
        let (down, domain) = (finding.nodes.count, fleet.domains[finding.domain])
        guard 2 * others > down else { return true }
        let upOutside = Int(fleet.domains[Domains.fleet].up - domain.up)
        let rate = Double(others + 1) / Double(others + upOutside + 1)
        // The union bound, over the domains of this kind and over the ways to choose the nodes.
        var logChance = log(Double(siblings(of: domain.key)))
        let exceptions = domain.exceptions(at: now)
        for index in 1...down { logChance += log(rate * Double(exceptions + index) / Double(index)) }
        return logChance < log(Self.maxChance)
    }

    private func siblings(of key: Domains.Key) -> Int {
        switch key {
        case .fleet: 1
        case .group: fleet.groups.count
        case .label(let name, _): fleet.domains.values(of: name)
        }
    }
}
