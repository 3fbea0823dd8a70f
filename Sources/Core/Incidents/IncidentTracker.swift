import BinaryCoding
import PhiAccrual

/// Turns verdicts into incidents.
package struct IncidentTracker: Sendable {
    package private(set) var settings: IncidentSettings
    package private(set) var level: String
    package var open: [Incident] { [] }
    package var present: [Incident] { [] }
    package var recentlyClosed: [Incident] { [] }
    package var nextDeadline: Instant? { nil }
    package var saved: [UInt8] { [] }

    package init(_ settings: IncidentSettings, firstLevel: String) {
        (self.settings, level) = (settings, settings.level ?? firstLevel)
    }
    package init(_ settings: IncidentSettings, firstLevel: String, restoring bytes: [UInt8], at now: Instant)
        throws(CorruptData)
    { self.init(settings, firstLevel: firstLevel) }
    package mutating func apply(snapshot: some Sequence<NodeVerdict>, epoch: UInt64, at now: Instant) {}
    package mutating func apply(pauses: [NodeIdentity: Duration], at now: Instant) {}
    package mutating func apply(_ event: EventMessage, at now: Instant) {}
    package mutating func apply(_ beacon: Beacon, at now: Instant) {}
    @discardableResult
    package mutating func change(_ settings: IncidentSettings, firstLevel: String, at now: Instant) -> Bool { false }
    package mutating func setBlind(_ cause: Blindness, _ sentence: String?, at now: Instant) {}
    package mutating func advance(to now: Instant, time: Timestamp) -> [IncidentChange] { [] }
    package func incident(of node: NodeIdentity) -> Incident? { nil }
}
