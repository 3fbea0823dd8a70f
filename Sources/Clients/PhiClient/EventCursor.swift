/// Which events of a log were handled, for a subscriber that must handle each at least once and repeats none unnoticed.
///
/// Events are handled in runs of one or several, which may overlap. Persist the value before a run starts and after it
/// succeeded. What `started` then names after a crash may have been handled.
package struct EventCursor: Hashable, Sendable {
    /// Events that are handled together.
    package struct Run: Codable, Hashable, Sendable {
        package internal(set) var events: [UInt64]
        /// How often the run was started.
        package internal(set) var attempts: Int
    }
    package let epoch: UInt64
    /// Every event up to this one is done.
    package private(set) var through: UInt64
    /// Events above `through` that are done; in order.
    package private(set) var finished: [UInt64] = []
    /// Runs that were started, and did not succeed yet.
    package private(set) var started: [Run] = []
    /// Received, and not done; in order.
    private var waiting: [UInt64] = []
    private var received: UInt64

    package init(epoch: UInt64, through: UInt64) { (self.epoch, self.through, received) = (epoch, through, through) }

    /// Notes the next event of the log. All events before it were received, or are not in the log.
    ///
    /// - Parameter isWanted: Whether it must be handled.
    /// - Returns: Whether it must be handled now: an earlier run may have done so.
    package mutating func receive(_ event: UInt64, isWanted: Bool) -> Bool {
        guard event > through else { return false }
        received = max(received, event)
        let isOpen = isWanted && !finished.contains(event)
        if isOpen, event > waiting.last ?? 0 || !waiting.contains(event) { waiting.append(event) }
        advance()
        return isOpen
    }

    /// Notes that everything up to this event was received.
    package mutating func receive(through event: UInt64) {
        received = max(received, event)
        advance()
    }

    /// The run that an event was in when the subscriber ended. Its events must be handled together again.
    package func interrupted(with event: UInt64) -> Run? { started.first { $0.events.contains(event) } }

    /// - Returns: How often the events were started, with this time.
    package mutating func start(_ events: [UInt64]) -> Int {
        let before = started.filter { run in run.events.contains { events.contains($0) } }
        started.removeAll { before.contains($0) }
        let attempts = (before.map(\.attempts).max() ?? 0) + 1
        started.append(Run(events: events, attempts: attempts))
        return attempts
    }

    /// - Parameter events: They need not have been started, or may be only a part of a run.
    package mutating func finish(_ events: [UInt64]) {
        for index in started.indices { started[index].events.removeAll(where: events.contains) }
        for event in events {
            if let index = waiting.firstIndex(of: event) { waiting.remove(at: index) }
        }
        finished = (finished + events).sorted()
        advance()
    }

    private mutating func advance() {
        through = max(through, (waiting.first ?? received + 1) - 1)
        finished.removeAll { $0 <= through }
        // Events that are not wanted any more.
        for index in started.indices { started[index].events.removeAll { [through] in $0 <= through } }
        started.removeAll { $0.events.isEmpty }
    }
}

extension EventCursor: Codable {
    private enum CodingKeys: String, CodingKey { case epoch, through, finished, started }

    /// - Throws: Also if the parts contradict each other.
    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        self.init(
            epoch: try object.decode(UInt64.self, forKey: .epoch),
            through: try object.decode(UInt64.self, forKey: .through))
        finished = try object.decode([UInt64].self, forKey: .finished).sorted()
        started = try object.decode([Run].self, forKey: .started)
        let open = started.flatMap(\.events)
        guard through < .max, finished.allSatisfy({ $0 > through }), open.allSatisfy({ $0 > through }),
            Set(open).count == open.count, Set(open).isDisjoint(with: finished),
            started.allSatisfy({ !$0.events.isEmpty && (1...1_000_000).contains($0.attempts) })
        else {
            throw DecodingError.dataCorruptedError(
                forKey: .started, in: object, debugDescription: "an event is both done and not done")
        }
    }
    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(epoch, forKey: .epoch)
        try object.encode(through, forKey: .through)
        try object.encode(finished, forKey: .finished)
        try object.encode(started, forKey: .started)
    }
}
