import PhiEvents

/// Answer to `availability`.
package struct AvailabilityAnswer: Codable, Hashable, Sendable {
    package static let maxGroups = 100

    /// Seconds in each condition, as a sum or for each bucket. Those of several nodes add up. Time in which a node was not
    /// watched is in none.
    package struct Times<Value: Codable & Hashable & Sendable>: Codable, Hashable, Sendable {
        package var trusted, suspected, paused, left: Value
        /// The detector could not judge.
        package var unknown: Value

        package init(trusted: Value, suspected: Value, paused: Value, left: Value, unknown: Value) {
            (self.trusted, self.suspected) = (trusted, suspected)
            (self.paused, self.left, self.unknown) = (paused, left, unknown)
        }

        private enum CodingKeys: String, CodingKey {
            case trusted = "trusted_seconds"
            case suspected = "suspected_seconds"
            case paused = "paused_seconds"
            case left = "left_seconds"
            case unknown = "unknown_seconds"
        }
    }

    /// One suspicion, also with its parts outside the range.
    package struct Outage: Hashable, Sendable {
        package var began: Timestamp
        /// Nil while it lasts.
        package var ended: Timestamp?
        /// From its beginning to its end, or until now.
        package var seconds: Double

        package init(began: Timestamp, ended: Timestamp?, seconds: Double) {
            (self.began, self.ended, self.seconds) = (began, ended, seconds)
        }
    }

    /// The figures of a node, of a group, or of all selected nodes.
    package struct Row: Hashable, Sendable {
        package var group: String?
        package var node: String?
        /// Number of nodes in a group.
        package var count: Int?
        package var seconds: Times<Double>
        /// Number of suspicions that have a part in `seconds.suspected`.
        package var outages = 0
        /// The longest of those parts.
        package var longestOutageSeconds = 0.0
        package var bar: Times<[Double]>?
        /// Of a node, the newest first.
        package var lastOutages: [Outage]?

        package init(seconds: Times<Double>) { self.seconds = seconds }

        /// The trusted share of the time with a verdict; nil without such time.
        package var availability: Double? {
            let judged = seconds.trusted + seconds.suspected
            return judged > 0 ? seconds.trusted / judged : nil
        }
    }

    package var from, to: Timestamp
    package var level: String
    /// The detector knows nothing of earlier times.
    package var knownSince: Timestamp
    /// Whether the detector has no state store, so that a restart discards what it knows.
    package var isMemoryOnly = false
    /// Nil without bars.
    package var bucketSeconds: Double?
    /// Number of selected nodes that were watched in the range.
    package var count = 0
    package var total: Row
    /// Those with the most suspected time, by name.
    package var groups: [Row] = []
    /// By suspected time, the most first, and then by name.
    package var nodes: [Row] = []

    package init(from: Timestamp, to: Timestamp, level: String, knownSince: Timestamp, total: Row) {
        (self.from, self.to, self.level, self.knownSince, self.total) = (from, to, level, knownSince, total)
    }

    private enum CodingKeys: String, CodingKey {
        case from, to, level, count, total, groups, nodes
        case knownSince = "known_since"
        case isMemoryOnly = "memory_only"
        case bucketSeconds = "bucket_seconds"
    }

    // Here and below, a value that is nil is written as null, unless only other kinds of rows have it.
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(from, forKey: .from)
        try object.encode(to, forKey: .to)
        try object.encode(level, forKey: .level)
        try object.encode(knownSince, forKey: .knownSince)
        try object.encode(isMemoryOnly, forKey: .isMemoryOnly)
        try object.encode(bucketSeconds, forKey: .bucketSeconds)
        try object.encode(count, forKey: .count)
        try object.encode(total, forKey: .total)
        try object.encode(groups, forKey: .groups)
        try object.encode(nodes, forKey: .nodes)
    }
}

extension AvailabilityAnswer.Outage: Codable {
    private enum CodingKeys: String, CodingKey { case began, ended, seconds }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(began, forKey: .began)
        try object.encode(ended, forKey: .ended)
        try object.encode(seconds, forKey: .seconds)
    }
}

extension AvailabilityAnswer.Row: Codable {
    private enum CodingKeys: String, CodingKey {
        case group, node, count, availability, outages, bar
        case longestOutageSeconds = "longest_outage_seconds"
        case lastOutages = "last_outages"
    }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        seconds = try AvailabilityAnswer.Times(from: decoder)
        group = try object.decodeIfPresent(String.self, forKey: .group)
        node = try object.decodeIfPresent(String.self, forKey: .node)
        count = try object.decodeIfPresent(Int.self, forKey: .count)
        outages = try object.decode(Int.self, forKey: .outages)
        longestOutageSeconds = try object.decode(Double.self, forKey: .longestOutageSeconds)
        bar = try object.decodeIfPresent(AvailabilityAnswer.Times<[Double]>.self, forKey: .bar)
        lastOutages = try object.decodeIfPresent([AvailabilityAnswer.Outage].self, forKey: .lastOutages)
    }

    package func encode(to encoder: any Encoder) throws {
        try seconds.encode(to: encoder)
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encodeIfPresent(group, forKey: .group)
        try object.encodeIfPresent(node, forKey: .node)
        try object.encodeIfPresent(count, forKey: .count)
        try object.encode(availability, forKey: .availability)
        try object.encode(outages, forKey: .outages)
        try object.encode(longestOutageSeconds, forKey: .longestOutageSeconds)
        try object.encode(bar, forKey: .bar)
        try object.encodeIfPresent(lastOutages, forKey: .lastOutages)
    }
}
