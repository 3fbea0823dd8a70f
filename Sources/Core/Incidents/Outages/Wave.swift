import PhiAccrual
import PhiCMath

/// The failures around one time. Those that share a domain by more than chance are one outage.
///
/// A failure is a single node, or a domain that is down, such as a host with its pods. So two dead hosts count as two failures,
/// however many pods they have. If both are in one of eight racks, chance hardly explains that. If both are in one of two zones,
/// it does. Nodes of one group run the same program, so three of them need no such proof.
/// Failures that share only the moment are an outage of the fleet, if a fleet of that size rarely has so many by chance, and
/// none of them had paged before the last one.
struct Wave {
    typealias Match = DomainSearch.Match

    private struct Candidate {
        let id: Domains.ID
        /// Indices of the failures that lie wholly in the domain.
        var failures: [Int]
    }
    /// A wrong guess costs little, because the page names all nodes.
    private static let maxChance = 0.26
    /// How often a failure may have so many unrelated neighbours in time, if each node fails once in `timeBetweenFailures`.
    private static let maxCoincidence = 1e-4
    private static let timeBetweenFailures = Duration.seconds(30 * 86400)

    let time: Timestamp
    let now: Instant
    /// The open outages that began in it. A wider domain may take them over.
    var outages: [Match] = []
    /// The nodes whose own alert is open or near; nil: all. Only these join others by the moment alone, so that a stall stays quiet.
    var due: Set<Fleet.Slot>?

    func includes(_ failure: Timestamp) -> Bool {
        max(time, failure).earlier(by: IncidentTiming.spreading) <= min(time, failure)
    }

    func matches(among nodes: [Fleet.Slot], mostlyDown: [Match], in fleet: Fleet) -> [Match] {
        let explained = Set(mostlyDown.lazy.flatMap(\.nodes))
        let singles = nodes.filter { !explained.contains($0) && includes(fleet.lastFailure(of: $0)) }
        let new = mostlyDown.map(\.nodes) + fleet.withoutLoneJobs(singles).map { [$0] }
        let open = outages.map { outage in outage.nodes.filter { fleet[$0].domains.contains(outage.domain) } }
        let failures = (new + open).filter { $0.contains { includes(fleet.lastFailure(of: $0)) } }
        guard failures.count > 1 else { return [] }

        var remaining = Set(failures.indices)
        var found: [Match] = []
        for var candidate in ranked(domainsOf: failures, in: fleet) {
            candidate.failures.removeAll { !remaining.contains($0) }
            if candidate.id == Domains.fleet {
                candidate.failures = sharingMoment(candidate.failures, of: failures, in: fleet)
            }
            let members = candidate.failures.flatMap { failures[$0] }
            var match = Match(domain: candidate.id, nodes: members, isConclusive: true)
            guard members.count >= DomainSearch.minNodes, match.isNeeded(in: fleet),
                isTelling(candidate, among: remaining.count, in: fleet) || isMany(candidate, in: fleet)
            else { continue }
            remaining.subtract(candidate.failures)
            // Only a domain that may soon be mostly down is worth a delay of the page.
            match.mayWait =
                members.count == candidate.failures.count && 10 * members.count >= fleet.domains[candidate.id].watched
            found.append(match)
        }
        return found
    }

    /// The failures that the moment alone may join. Whoever has got a page for a harmless death would not be called again for a later one.
    private func sharingMoment(_ indices: [Int], of failures: [[Fleet.Slot]], in fleet: Fleet) -> [Int] {
        let dueOnes = indices.filter { failures[$0].count > 1 || due?.contains(failures[$0][0]) != false }
        let last = dueOnes.lazy.flatMap { failures[$0] }.map(fleet.lastFailure).max() ?? time
        let lastInstant = fleet.alerts.lastMoment.instant(of: last)
        return dueOnes.filter { failures[$0].allSatisfy { fleet[clock: $0]?.openedAt ?? .never >= lastInstant } }
    }

    /// The least likely coincidence comes first. Of the others, the domain with the most failures does.
    private func ranked(domainsOf failures: [[Fleet.Slot]], in fleet: Fleet) -> [Candidate] {
        var inside: [Domains.ID: [Int]] = [:]
        for (index, nodes) in failures.enumerated() {
            for id in fleet[nodes[0]].domains where nodes.allSatisfy({ fleet[$0].domains.contains(id) }) {
                inside[id, default: []].append(index)
            }
        }
        // A node that such an outage has not taken in has outlived it.
        for outage in outages where outage.domain != Domains.fleet { inside[outage.domain] = nil }
        let ranks = inside.filter { $0.value.count > 1 }.map { id, indices in
            let candidate = Candidate(id: id, failures: indices)
            let domain = fleet.domains[id]
            let chance = min(log(Self.maxChance), logChance(of: candidate, among: failures.count, in: fleet))
            let kind =
                switch domain.key {
                case .carrier, .group: 0
                case .fleet: 1
                case .label: domain.isAddress ? 3 : 2
                }
            return (candidate, rank: (chance, -indices.count, size(of: id, in: fleet), kind, domain.key.subject))
        }
        return ranks.sorted { $0.rank < $1.rank }.map(\.0)
    }

    private func isTelling(_ candidate: Candidate, among count: Int, in fleet: Fleet) -> Bool {
        logChance(of: candidate, among: count, in: fleet) < log(Self.maxChance)
    }

    private func isMany(_ candidate: Candidate, in fleet: Fleet) -> Bool {
        guard candidate.failures.count >= DomainSearch.minNodes else { return false }
        guard candidate.id == Domains.fleet else { return fleet.domains[candidate.id].key.family == .groups }
        // A wave expects μ unrelated failures. So μⁿ / n! bounds the chance that n of them come with the first one.
        let expected =
            Double(size(of: Domains.fleet, in: fleet)) * (IncidentTiming.spreading / Self.timeBetweenFailures)
        let logChance = (1..<candidate.failures.count).reduce(0) { $0 + log(expected / Double($1)) }
        return logChance < log(Self.maxCoincidence)
    }

    private func size(of id: Domains.ID, in fleet: Fleet) -> Int {
        Int(fleet.domains[id].down) + fleet.domains[id].exceptions(at: now)
    }

    /// A bound on the chance that so many of `count` unrelated failures fall into one domain of this size.
    private func logChance(of candidate: Candidate, among count: Int, in fleet: Fleet) -> Double {
        let share = Double(size(of: candidate.id, in: fleet)) / Double(size(of: Domains.fleet, in: fleet))
        let ways = candidate.failures.indices.reduce(0) { $0 + log(Double(count - $1) / Double($1 + 1)) }
        return ways + Double(candidate.failures.count - 1) * log(share)
    }
}
