import PhiAccrual
import PhiAlertTiming
import PhiCMath

/// Finds the domains that explain nodes which failed at about the same time.
///
/// Phi does not know what a label means, so it goes by the data alone. A domain is a good explanation if many of the failed nodes
/// are in it and few of its nodes are up. A version is the cause if its nodes fail in several racks whose other nodes live. It is
/// not the cause if two whole racks cover the same nodes while the version's other nodes live. Where two domains fit equally well,
/// the data cannot decide: the search takes the more specific one, and `DomainFit` names the other.
///
/// A carrier is no guess, because the detector has seen it fall silent. Only a domain with clearly more failed nodes replaces it.
///
/// `Wave` then joins what has failed together in one domain, even if that is a small part of the domain.
///
/// It takes time in proportion to the failed nodes and their labels, whatever the size of the fleet.
struct DomainSearch {
    static let minNodes = AlertWaits.minNodesOfDomain
    /// The most racks, or other whole domains, that get an incident each instead of a wider domain that has exceptions.
    private static let maxParts = 3
    /// How often chance may fill some domain so well, if many other nodes are down too.
    private static let maxChance = 1e-4
    /// A wider domain must explain enough further nodes for an incident of their own.
    private static let leadOfCarrier = Double(minNodes) - 0.5

    struct Match {
        var domain: Domains.ID
        var nodes: [Fleet.Slot]
        /// Whether it is an incident. Otherwise it may become one, if more of its nodes fail.
        var isConclusive = false
        /// Whether its page waits while its nodes keep failing, so that it can name the right domain.
        var mayWait = true

        /// An address explains only nodes of several groups. The nodes of one group share the incident of that group.
        func isNeeded(in fleet: Fleet) -> Bool {
            !fleet.domains[domain].isAddress || Set(nodes.lazy.map { fleet[$0].identity.group }).count > 1
        }
    }

    private let fleet: Fleet
    private let now: Instant
    private let candidates: [Match]
    private var unexplained: Set<Fleet.Slot>

    /// No node is in two matches.
    ///
    /// - Parameter wave: Nil if the nodes have not just failed, so that only a domain that is mostly down explains them.
    static func matches(among nodes: [Fleet.Slot], wave: Wave? = nil, in fleet: Fleet, at now: Instant) -> [Match] {
        let mayMatch = nodes.count >= minNodes || nodes.contains(where: fleet.isDownWithCarrier)
        guard mayMatch || wave?.outages.isEmpty == false else { return [] }
        var search = DomainSearch(nodes, fleet, now)
        var mostlyDown = search.cover(by: { Double($0 - $1) }, if: { $0 > $1 }).flatMap { search.parts(of: $0) }
        search.unexplained = Set(nodes).subtracting(mostlyDown.lazy.flatMap(\.nodes))
        let carriers = mostlyDown.filter { fleet.domains[$0.domain].key.carrier != nil }.map {
            Match(domain: $0.domain, nodes: $0.nodes, isConclusive: true)
        }
        mostlyDown.removeAll { fleet.domains[$0.domain].key.carrier != nil }
        let others = mostlyDown.flatMap(\.nodes) + search.unexplained
        for index in mostlyDown.indices { mostlyDown[index].isConclusive = search.standsOut(mostlyDown[index]) }
        let together =
            wave?.matches(among: others.sorted(), mostlyDown: mostlyDown.filter(\.isConclusive), in: fleet) ?? []
        let taken = Set(together.lazy.flatMap(\.nodes))
        mostlyDown.removeAll { $0.nodes.contains(where: taken.contains) }
        search.unexplained.subtract(taken)
        let stillFailing = search.cover(by: { Double($0) / Double($0 + $1) }, if: { 10 * $0 >= $0 + $1 })
        return carriers + mostlyDown + together + stillFailing
    }

    private init(_ nodes: [Fleet.Slot], _ fleet: Fleet, _ now: Instant) {
        self.fleet = fleet
        self.now = now
        unexplained = Set(nodes)
        candidates = Self.split(nodes, in: fleet) { $0.down >= $0.key.minNodes }
    }

    /// The nodes by their domains.
    static func split(_ nodes: [Fleet.Slot], in fleet: Fleet, where isWanted: (Domains.Domain) -> Bool) -> [Match] {
        var members: [Domains.ID: [Fleet.Slot]] = [:]
        for slot in nodes {
            for id in fleet[slot].domains where isWanted(fleet.domains[id]) { members[id, default: []].append(slot) }
        }
        return members.map { Match(domain: $0.key, nodes: $0.value) }
    }

    /// Gives the unexplained nodes to domains, the best first. Both functions take the numbers of such nodes and of exceptions.
    private mutating func cover(by merit: (Int, Int) -> Double, if suffices: (Int, Int) -> Bool) -> [Match] {
        let ranked = candidates.compactMap { rest(of: $0, if: suffices) }.map { match in
            (match: match, rank: rank(of: match.domain, merit: merit(match.nodes.count, exceptions(match.domain))))
        }
        var found: [Match] = []
        for (candidate, _) in ranked.sorted(by: { $0.rank < $1.rank }) {
            guard let match = rest(of: candidate, if: suffices) else { continue }
            unexplained.subtract(match.nodes)
            found.append(match)
        }
        return found
    }

    private func exceptions(_ id: Domains.ID) -> Int { fleet.domains[id].exceptions(at: now) }

    private func rest(of candidate: Match, if suffices: (Int, Int) -> Bool) -> Match? {
        let match = Match(domain: candidate.domain, nodes: candidate.nodes.filter(unexplained.contains))
        guard match.nodes.count >= fleet.domains[match.domain].key.minNodes else { return nil }
        return suffices(match.nodes.count, exceptions(match.domain)) && match.isNeeded(in: fleet) ? match : nil
    }

    /// A few whole domains of one label that explain the nodes better than a domain with exceptions does; else that domain.
    /// Carriers are no such parts: if several fall silent together, the way to the detector has probably failed.
    /// Neither are addresses, which must not turn one page into several.
    private func parts(of wide: Match) -> [Match] {
        guard exceptions(wide.domain) > 0, fleet.domains[wide.domain].key.carrier == nil else { return [wide] }
        let whole = Self.split(wide.nodes, in: fleet) { $0.down >= Self.minNodes && $0.exceptions(at: now) == 0 }
            .filter { $0.nodes.count >= Self.minNodes && fleet.domains[$0.domain].key.carrier == nil }
            .filter { !fleet.domains[$0.domain].isAddress }
            .sorted { rank(of: $0.domain, merit: 0) < rank(of: $1.domain, merit: 0) }
        let families = Dictionary(grouping: whole) { fleet.domains[$0.domain].key.family }
        for first in whole {
            let parts = families[fleet.domains[first.domain].key.family] ?? []
            guard parts.count <= Self.maxParts else { continue }
            let leftOver = wide.nodes.count - parts.reduce(0) { $0 + $1.nodes.count }
            if leftOver < min(Self.minNodes, exceptions(wide.domain)) { return parts }
        }
        return [wide]
    }

    /// The lower rank is the better explanation. Each field decides only if those before it are equal.
    private struct Rank: Comparable {
        var merit: Double
        /// An address comes after the names that people have given.
        var isAddress: Bool
        var exceptions: Int
        /// Includes nodes that failed earlier, so that a zone is preferred to its last rack.
        var down: Int32
        /// How many domains of its kind there are. A rack is one of many, and an architecture one of two.
        var siblings: Int
        /// A group comes before a label, and a label before the fleet.
        var kind: Int
        var subject: String

        static func < (a: Rank, b: Rank) -> Bool {
            if a.merit == b.merit, a.isAddress != b.isAddress { return b.isAddress }
            return (-a.merit, a.exceptions, -a.down, -a.siblings, a.kind, a.subject)
                < (-b.merit, b.exceptions, -b.down, -b.siblings, b.kind, b.subject)
        }
    }

    private func rank(of id: Domains.ID, merit: Double) -> Rank {
        let domain = fleet.domains[id]
        let kind =
            switch domain.key {
            case .carrier, .group: 0
            case .label: 1
            case .fleet: 2
            }
        let lead = domain.key.carrier == nil ? 0 : Self.leadOfCarrier
        return Rank(
            merit: merit + lead, isAddress: domain.isAddress, exceptions: exceptions(id), down: domain.down,
            siblings: siblings(of: domain.key), kind: kind, subject: domain.key.subject)
    }

    /// Whether few other nodes are down: at most half as many, or too few to fill a domain by chance.
    private func standsOut(_ match: Match) -> Bool {
        let down = match.nodes.count
        let others = unexplained.count
        guard 2 * others > down else { return true }
        let domain = fleet.domains[match.domain]
        let upOutside = Int(fleet.domains[Domains.fleet].up - domain.up)
        let rate = Double(others + 1) / Double(others + upOutside + 1)
        // The union bound, over the domains of this kind and over the ways to choose the nodes.
        var logChance = log(Double(siblings(of: domain.key)))
        for index in 1...down { logChance += log(rate * Double(exceptions(match.domain) + index) / Double(index)) }
        return logChance < log(Self.maxChance)
    }

    private func siblings(of key: Domains.Key) -> Int {
        switch key {
        case .fleet, .carrier: 1
        case .group: fleet.groups.count
        case .label(let name, _): fleet.domains.values(of: name)
        }
    }
}
