import PhiAccrual

/// When the silences began that led to suspicions. It shows which nodes fall silent together.
struct SilenceStarts {
    /// The other silences that began with those of a node.
    struct Company {
        /// The median over the node's silences.
        let usual: Double
        /// Whether chance does not explain them.
        let isSignificant: Bool
    }
    /// How many other silences began with one stall, and how many in an equally long time afterwards.
    private struct Neighbours {
        let together: Double
        let byChance: Double
    }
    /// In seconds, in order.
    private let all: [Double]
    private let ofGroups: [String: [Double]]

    /// Nodes with one cause fall silent within one interval of each other.
    private static let maxSpread = 5.0  // s

    init(_ past: FleetPast) {
        var groups: [String: [Double]] = [:]
        for (node, suspicions) in past.log.nodes {
            groups[node.group, default: []] += suspicions.map { $0.start.seconds - Double($0.timeout ?? 0) }
        }
        ofGroups = groups.mapValues { $0.sorted() }
        all = ofGroups.values.joined().sorted()
    }

    func company(of stalls: [Stall], of node: TunedNode) -> (anywhere: Company, inGroup: Company, elsewhere: Company) {
        let group = ofGroups[node.identity.group] ?? []
        let inGroup = stalls.map { Self.neighbours(of: $0, interval: node.interval, among: group) }
        let anywhere =
            group.count == all.count
            ? inGroup : stalls.map { Self.neighbours(of: $0, interval: node.interval, among: all) }
        let elsewhere = zip(anywhere, inGroup).map {
            Neighbours(together: $0.together - $1.together, byChance: $0.byChance - $1.byChance)
        }
        return (Self.company(anywhere), Self.company(inGroup), Self.company(elsewhere))
    }

    /// In a large fleet, some silence begins at any time. A window in the middle of the stall measures that chance, because no node
    /// with the same cause can fall silent there.
    private static func neighbours(of stall: Stall, interval: Double, among starts: [Double]) -> Neighbours {
        let spread = min(stall.length / 3, max(maxSpread, interval))
        let first = starts.partitioningIndex { $0 >= stall.start - spread }
        let middle = starts.partitioningIndex { $0 >= stall.start + spread }
        let end = starts.partitioningIndex { $0 >= stall.start + 3 * spread }
        return Neighbours(together: Double(middle - first - 1), byChance: Double(end - middle))
    }

    private static func company(_ neighbours: [Neighbours]) -> Company {
        let usual = neighbours.map(\.together).median ?? 0
        // As for incidents, it takes three nodes to show a common cause.
        return Company(usual: usual, isSignificant: usual >= 2 + 3 * (neighbours.map(\.byChance).median ?? 0))
    }
}
