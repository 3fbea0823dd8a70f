import PhiClient

/// What a watcher leaves to the next one: the contents of a `CursorFile`.
package struct WatchRecord: Hashable, Sendable {
    package var cursor: EventCursor
    /// Whether the detector lacks the events after the cursor, and the watcher has said so. The next one then need not end for that.
    package var hasGap = false
    /// A loss of the detector whose end has not had its command.
    package var outage: DetectorOutage?
}

/// The keys of the cursor, and further ones only where they apply.
extension WatchRecord: Codable {
    private enum CodingKeys: String, CodingKey { case gap, outage }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        cursor = try EventCursor(from: decoder)
        hasGap = try object.decodeIfPresent(Bool.self, forKey: .gap) ?? false
        outage = try object.decodeIfPresent(DetectorOutage.self, forKey: .outage)
    }
    package func encode(to encoder: any Encoder) throws {
        try cursor.encode(to: encoder)
        var object = encoder.container(keyedBy: CodingKeys.self)
        if hasGap { try object.encode(true, forKey: .gap) }
        try object.encodeIfPresent(outage, forKey: .outage)
    }
}

/// A time in which a watcher had no detector that could judge.
package struct DetectorOutage: Codable, Hashable, Sendable {
    /// When the watcher reported it, in Unix milliseconds. It is the epoch of its two events.
    var epoch: UInt64
    /// Whether the command for its beginning has ended.
    var isReported = false

    private enum CodingKeys: String, CodingKey {
        case epoch
        case isReported = "reported"
    }
}
