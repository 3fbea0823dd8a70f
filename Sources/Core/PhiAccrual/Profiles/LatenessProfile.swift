/// How late heartbeats come on one kind of network: how many of 100,000 gaps fall into each of `ProfileBuckets.gaps`.
///
/// A group of nodes starts with the counts of a profile, and its own gaps soon outweigh them.
package struct LatenessProfile: Hashable, Sendable {
    /// Number of heartbeats that a profile describes.
    package static let heartbeats = 100_000

    private let counts: [Int]
    /// Mean difference between a gap and the interval, in intervals: 0 ... 8, rounded to ten-thousandths.
    package let deviation: Double
    private static let deviations = 0.0...8

    /// - Parameter shares: The share of gaps in each bucket.
    private init(shares: [Double], deviation: Double) {
        counts = shares.map { Int(($0 * Double(Self.heartbeats)).rounded()) }
        self.deviation = (min(Self.deviations.upperBound, deviation) * 1e4).rounded() / 1e4
    }

    /// Fits a profile to the arrivals of some nodes. Each gap is compared with the interval that its node had at that time.
    /// - Returns: Nil if no node has a gap after its interval is known.
    package init?(arrivalsByNode: [[Arrival]]) {
        let buckets = ProfileBuckets.gaps
        var counts = [Double](repeating: 0, count: buckets.count)
        var deviations = 0.0
        for arrivals in arrivalsByNode {
            var model = AdaptiveModel(.init())
            var group = GroupLateness()
            for arrival in arrivals {
                if model.pace.isKnown {
                    let lateness = Double(arrival.length / model.pace.interval) - 1
                    counts[buckets.bucket(of: lateness)] += 1
                    deviations += min(abs(lateness), Self.deviations.upperBound)
                }
                model.observe(arrival, in: &group)
            }
        }
        let total = counts.reduce(0, +)
        guard total > 0 else { return nil }
        self.init(shares: counts.map { $0 / total }, deviation: deviations / total)
    }

    /// Mixes several profiles into one.
    ///
    /// - Parameter parts: Profiles and their weights; a weight is at least 0.
    /// - Returns: Nil unless the sum of the weights is finite and above 0.
    package init?(mixing parts: [(profile: LatenessProfile, weight: Double)]) {
        let total = parts.reduce(0) { $0 + $1.weight }
        guard total > 0, total.isFinite else { return nil }
        var shares = [Double](repeating: 0, count: ProfileBuckets.gaps.count)
        var deviation = 0.0
        for part in parts {
            let weight = part.weight / total
            for bucket in shares.indices {
                shares[bucket] += weight * Double(part.profile.counts[bucket]) / Double(Self.heartbeats)
            }
            deviation += weight * part.profile.deviation
        }
        self.init(shares: shares, deviation: deviation)
    }

    var histogram: LatenessHistogram { ProfileBuckets.gaps.histogram(of: counts.map { Float($0) }) }

    /// Draws independent delays of heartbeats, in intervals, so that about as many gaps are long as in this profile. An early heartbeat
    /// has no delay.
    package func delays(_ count: Int, using random: inout SplitMix64) -> [Double] {
        let total = counts.reduce(0, +)
        return (0..<count).map { _ in
            var place = Int.random(in: 0..<total, using: &random)
            var bucket = 0
            while place >= counts[bucket] {
                place -= counts[bucket]
                bucket += 1
            }
            return max(0, ProfileBuckets.gaps.lateness(inBucket: bucket, at: .random(in: 0..<1, using: &random)))
        }
    }
}

// MARK: The tables of a file

extension LatenessProfile {
    /// How far the counts under one key may miss their sum: those of a mixed or handwritten profile do not add up exactly.
    private static let tolerance = heartbeats / 100
    private static let keys = ["last", "schedule", "bursts"]

    /// The counts as a file has them, without trailing zeros. Only `last` is used. The format also requires `schedule` and `bursts`,
    /// so one table of each has the same gaps in its own buckets.
    package var tables: [String: [[Int]]] {
        let buckets = ProfileBuckets.scaled(deviation: deviation)
        var scaled = [Int](repeating: 0, count: buckets.count)
        for (bucket, count) in counts.enumerated() {
            scaled[buckets.bucket(of: ProfileBuckets.gaps.lateness(inBucket: bucket))] += count
        }
        func trimmed(_ table: [Int]) -> [Int] { table.reversed().drop { $0 == 0 }.reversed() }
        return [
            "last": [trimmed(counts)], "schedule": [[], trimmed(scaled), []],
            "bursts": [trimmed(scaled), [], [], [], [], []],
        ]
    }

    /// - Parameters:
    ///   - tables: In the format of the property `tables`.
    ///   - deviation: In intervals, from 0 to 8; rounded to ten-thousandths.
    package init(tables: [String: [[Int]]], deviation: Double) throws(InvalidLatenessProfile) {
        guard Self.deviations.contains(deviation) else {
            throw InvalidLatenessProfile(
                place: "deviation", reason: "must be a number of intervals from 0 to 8, found \(deviation)")
        }
        if let stranger = tables.keys.sorted().first(where: { !Self.keys.contains($0) }) {
            throw InvalidLatenessProfile(place: stranger, reason: "must be one of \(Self.keys.joined(separator: ", "))")
        }
        let last = try Self.check("last", in: tables, count: 1, buckets: .gaps)[0]
        try Self.check("schedule", in: tables, count: 3, buckets: .scaled(deviation: deviation))
        try Self.check("bursts", in: tables, count: 6, buckets: .scaled(deviation: deviation))
        let counts = last + Array(repeating: 0, count: ProfileBuckets.gaps.count - last.count)
        self.init(shares: counts.map { Double($0) / Double(Self.heartbeats) }, deviation: deviation)
    }

    /// Returns the tables under a key if there are `count` of them, and all are valid.
    @discardableResult private static func check(
        _ key: String, in all: [String: [[Int]]], count: Int, buckets: ProfileBuckets
    ) throws(InvalidLatenessProfile) -> [[Int]] {
        guard let tables = all[key] else { throw InvalidLatenessProfile(place: key, reason: "is missing") }
        guard tables.count == count else {
            throw InvalidLatenessProfile(
                place: key, reason: "must have \(counted(count, "table")), found \(tables.count)")
        }
        for (number, table) in tables.enumerated() {
            guard table.count <= buckets.count else {
                throw InvalidLatenessProfile(
                    place: "\(key)[\(number)]",
                    reason: "must have at most \(buckets.count) counts, found \(table.count)")
            }
            if let bucket = table.firstIndex(where: { !(0...heartbeats + tolerance).contains($0) }) {
                throw InvalidLatenessProfile(
                    place: "\(key)[\(number)][\(bucket)]",
                    reason: "must be a count from 0 to \(heartbeats), found \(table[bucket])")
            }
        }
        let sum = tables.joined().reduce(0, +)
        guard abs(sum - heartbeats) <= tolerance else {
            throw InvalidLatenessProfile(
                place: key, reason: "must have counts that add up to about \(heartbeats), found \(sum)")
        }
        return tables
    }
}

/// Invalid tables: where the error is, what is valid, and what was found.
package struct InvalidLatenessProfile: Error, Hashable, Sendable, CustomStringConvertible {
    /// Location such as `schedule[2][7]`: the key, its table, and the count, numbered from 0.
    package var place: String
    package var reason: String
    package var description: String { "\(place) \(reason)" }
}
