import PhiClient
import PhiEvents
import Testing

@Suite struct `A cursor of events` {
    @Test func `ends before the first event that is not done`() {
        var cursor = EventCursor(epoch: 7, through: 10)
        let open = (11...14 as ClosedRange<UInt64>).filter { cursor.receive($0, isWanted: $0 != 12) }
        #expect(open == [11, 13, 14])
        for event in open.prefix(2) { _ = cursor.start([event]) }
        cursor.finish([13])
        #expect(cursor.through == 10 && cursor.finished == [13])
        cursor.finish([11])
        #expect(cursor.through == 13 && cursor.finished == [] && cursor.started == [])
    }
    @Test func `follows events that are not wanted`() {
        var cursor = EventCursor(epoch: 7, through: 0)
        let isOpen = cursor.receive(1, isWanted: false)
        #expect(!isOpen)
        cursor.receive(through: 90)
        #expect(cursor.through == 90)
    }
    @Test func `counts how often events were tried, together or alone`() throws {
        var cursor = EventCursor(epoch: 7, through: 0)
        for event in 1...3 as ClosedRange<UInt64> { _ = cursor.receive(event, isWanted: true) }
        _ = cursor.start([1, 2])
        var later = try WireJSON.decode(EventCursor.self, from: try WireJSON.encode(cursor))
        #expect(later.interrupted(with: 2)?.events == [1, 2] && later.interrupted(with: 3) == nil)
        let attempts = [later.start([1, 2]), later.start([1]), later.start([3])]
        #expect(attempts == [2, 3, 1])
    }
    @Test(arguments: [
        #"{"epoch":7,"through":5,"finished":[3],"started":[]}"#,
        #"{"epoch":7,"through":5,"finished":[6],"started":[{"events":[6],"attempts":1}]}"#,
        #"{"epoch":7,"through":5,"finished":[],"started":[{"events":[],"attempts":1}]}"#,
        #"{"epoch":7,"through":5,"finished":[],"started":[{"events":[7],"attempts":0}]}"#, #"{"epoch":7}"#,
    ]) func `is not read from contradictory data`(json: String) {
        #expect(throws: (any Error).self) { try WireJSON.decode(EventCursor.self, from: json.utf8) }
    }

    /// A subscriber that is killed again and again, and persists its cursor before each start and after each success.
    @Test(arguments: 0..<100 as Range<UInt64>)
    func `lets every event be handled, and repeats only what was running`(seed: UInt64) throws {
        var random = Seeded(state: seed)
        let last: UInt64 = 60
        let wanted = Set((1...last).filter { _ in Bool.random(using: &random) })
        var file = try WireJSON.encode(EventCursor(epoch: 7, through: 0))
        var (handled, repeated, kills) = ([UInt64: Int](), 0, 0)
        while true {
            var cursor = try WireJSON.decode(EventCursor.self, from: file)
            guard cursor.through < last else { break }
            var (next, running) = (cursor.through + 1, [UInt64]())
            var isKilled = false
            while !isKilled, next <= last || !running.isEmpty {
                switch Int.random(in: 0..<10, using: &random) {
                case 0:
                    isKilled = true
                    kills += 1
                    #expect(running.count <= 3)
                case ..<6 where next <= last && running.count < 3:
                    if cursor.receive(next, isWanted: wanted.contains(next)) {
                        let attempt = cursor.start([next])
                        file = try WireJSON.encode(cursor)
                        #expect(attempt > 1 || handled[next] == nil)  // a repetition is marked
                        if handled[next] != nil { repeated += 1 }
                        handled[next, default: 0] += 1
                        running.append(next)
                    }
                    next += 1
                default:
                    guard let event = running.randomElement(using: &random) else { break }
                    running.removeAll { $0 == event }
                    cursor.finish([event])
                    file = try WireJSON.encode(cursor)
                }
            }
            guard !isKilled else { continue }
            cursor.receive(through: last)
            file = try WireJSON.encode(cursor)
        }
        #expect(Set(handled.keys) == wanted)
        #expect(repeated <= 3 * kills)
    }
}
