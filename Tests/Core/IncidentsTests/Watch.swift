import PhiAccrual
import PhiIncidents
import Testing

/// A tracker in virtual time, with the messages that a person would get.
struct Watch {
    struct Message {
        var at: Double
        var change: IncidentChange

        var incident: Incident { change.incident }
        var line: String { "\(at.notation) \(change.step.rawValue): \(incident.summary)" }
    }
    private static let start = Timestamp(unixNanoseconds: 1_800_000_000_000_000_000)

    var tracker: IncidentTracker
    var messages: [Message] = []
    var labels: [String: [String: String]] = [:]
    private(set) var verdicts: [String: NodeVerdict] = [:]
    /// By id, the open incidents with all their nodes, as receivers get them.
    private(set) var states: [String: IncidentState] = [:]
    private(set) var now = Instant(nanoseconds: 0)

    var lines: [String] { messages.map(\.line) }
    var opened: [Incident] { messages.filter { $0.change.step == .opened }.map(\.incident) }
    var time: Timestamp { Timestamp(unixNanoseconds: Self.start.unixNanoseconds + now.nanoseconds) }
    var snapshot: [NodeVerdict] { verdicts.sorted { $0.key < $1.key }.map(\.value) }

    /// - Parameter nodes: Labels by `group/name`. All are trusted.
    init(_ nodes: [String: [String: String]], _ configure: (inout IncidentSettings) -> Void = { _ in }) {
        var settings = IncidentSettings()
        configure(&settings)
        tracker = IncidentTracker(settings, at: Instant(nanoseconds: 0), time: Self.start)
        labels = nodes
        for (name, labels) in nodes {
            verdicts[name] = NodeVerdict(identity(name), .trusted, since: time, labels: labels)
        }
        apply(snapshot: snapshot)
    }

    mutating func apply(_ input: IncidentTracker.Input) { tracker.apply(input, at: now) }

    /// - Parameter others: The verdicts at the other levels.
    mutating func apply(snapshot: [NodeVerdict], firstLevel: String = "suspect", others: [NodeVerdict] = []) {
        apply(.snapshot(VerdictSnapshot(firstLevel: firstLevel) { AnySequence($0 == firstLevel ? snapshot : others) }))
    }

    /// The incident that has the node, unless that is about its group.
    func incident(of name: String) -> Incident? {
        let node = identity(name)
        return states.values.first { $0.incident.kind != .group && $0.members.contains { $0.identity == node } }?
            .incident
    }

    mutating func run(to seconds: Double) { run(to: Instant(nanoseconds: Int64(saturating: seconds * 1e9))) }

    mutating func run(to end: Instant) {
        var turns = 0
        while let deadline = tracker.nextDeadline, deadline < end {
            turns = deadline > now ? 0 : turns + 1
            guard turns < 5 else {
                Issue.record("the deadline does not advance")
                break
            }
            now = max(now, deadline)
            let at = now.nanoseconds.seconds
            let update = tracker.advance(to: now, time: time)
            messages += update.notices.map { Message(at: at, change: $0) }
            for state in update.states { states[state.incident.id] = state.incident.ended == nil ? state : nil }
        }
        now = max(now, end)
    }

    mutating func set(
        _ names: [String], _ verdict: Verdict, at seconds: Double, apart: Double = 0, cause: String? = nil,
        level: String = "suspect", _ edit: (inout TransitionMessage) -> Void = { _ in }
    ) {
        for (index, name) in names.enumerated() {
            run(to: seconds + apart * Double(index))
            var transition = TransitionMessage(about: identity(name), level: level)
            transition.to = verdict
            transition.cause = cause
            transition.labels = labels[name] ?? [:]
            transition.place.at = time
            edit(&transition)
            if level == "suspect" { verdicts[name] = verdict == .forgotten ? nil : NodeVerdict(transition) }
            apply(.events([.transition(transition)]))
        }
    }

    /// Applies an event of a real detector, which has happened at this instant.
    mutating func receive(_ event: Event, of levels: [Level], at instant: Instant) {
        run(to: instant)
        let message = EventMessage(event, levels: levels) { _, _ in
            EventPosition(epoch: 1, sequence: 1, previous: 0, at: time)
        }
        if case .transition(let transition) = message, transition.level == "suspect" {
            verdicts["\(transition.group)/\(transition.node)"] = NodeVerdict(transition)
        }
        apply(.events([message]))
    }

    mutating func notice(
        _ code: String, about name: String? = nil, at seconds: Double, _ edit: (inout NoticeMessage) -> Void = { _ in }
    ) {
        run(to: seconds)
        let place = EventPosition(epoch: 1, sequence: 1, previous: 0, at: time)
        var notice = NoticeMessage(.other(code: code), about: name.map(identity), at: place)
        notice.labels = name.flatMap { labels[$0] } ?? [:]
        edit(&notice)
        apply(.events([.notice(notice)]))
    }

    mutating func pause(_ names: [String], at seconds: Double, for length: Double) {
        for name in names { notice("paused", about: name, at: seconds) { $0.numbers["seconds"] = length } }
    }

    mutating func change(_ edit: (inout IncidentSettings) -> Void) {
        var settings = tracker.settings
        edit(&settings)
        apply(.settings(settings))
    }

    var saved: [UInt8] { tracker.saved(at: now, time: time) }

    /// The new run has no snapshot yet.
    mutating func restore(_ bytes: [UInt8]) throws {
        tracker = try IncidentTracker(tracker.settings, restoring: bytes, at: now, time: time)
    }

    mutating func restart(at seconds: Double) throws {
        run(to: seconds)
        try restore(saved)
        apply(snapshot: snapshot)
    }

    func nodes(with name: String, _ value: String) -> [String] {
        labels.filter { $0.value[name] == value }.keys.sorted()
    }
}

func identity(_ name: String) -> NodeIdentity {
    let parts = name.split(separator: "/").map(String.init)
    do { return try NodeIdentity(group: parts[0], name: parts[1]) } catch { preconditionFailure("\(error)") }
}

func unlabelled(_ group: String, _ count: Int) -> [String: [String: String]] {
    Dictionary(uniqueKeysWithValues: (1...count).map { ("\(group)/\(group)-\($0)", [:]) })
}

let groups = ["api", "cache", "db", "web"]

/// 200 nodes in four groups and five racks. Racks 1 and 2 are zone a, and the others zone b.
let datacenter: [String: [String: String]] = Dictionary(
    uniqueKeysWithValues: groups.flatMap { group in
        (1...50).map { number in
            let rack = number % 5 + 1
            let labels = [
                "rack": "\(rack)", "zone": rack <= 2 ? "a" : "b", "env": "prod", "host": "\(group)\(number)",
                "team": group, "version": "1",
            ]
            return ("\(group)/\(group)-\(number)", labels)
        }
    })
