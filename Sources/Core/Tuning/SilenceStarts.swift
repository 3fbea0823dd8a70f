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
        return (
            company(of: stalls, of: node, own: 1) { all.count(in: $0) },
            company(of: stalls, of: node, own: 1) { group.count(in: $0) },
            company(of: stalls, of: node, own: 0) { all.count(in: $0) - group.count(in: $0) }
        )
    }

    /// In a large fleet, some silence begins at any time. A window in the middle of the stall measures that chance, because no node
    /// with the same cause can fall silent there.
    private func company(of stalls: [Stall], of node: TunedNode, own: Int, count: (Range<Double>) -> Int) -> Company {
        var together: [Double] = []
        var byChance: [Double] = []
        for stall in stalls {
            let spread = min(stall.length / 3, max(Self.maxSpread, node.interval))
            together.append(Double(count(stall.start - spread..<stall.start + spread) - own))
            byChance.append(Double(count(stall.start + spread..<stall.start + 3 * spread)))
        }
        let usual = together.median ?? 0
        // As for incidents, it takes three nodes to show a common cause.
        return Company(usual: usual, isSignificant: usual >= 2 + 3 * (byChance.median ?? 0))
    }
}

extension [Double] {
    /// For values in order.
    fileprivate func count(in range: Range<Double>) -> Int {
        partitioningIndex { $0 >= range.upperBound } - partitioningIndex { $0 >= range.lowerBound }
    }
}
