/// What a model has learned about the way in which its node changes. Times are nanoseconds.
package enum Lesson: Hashable, Sendable {
    /// The model started anew at another pace, this many heartbeats ago.
    case newPace(Int64, former: Int64, heartbeats: Int)
    /// The node has slowed down to this pace several times, and is expected to do so again within `timeLeft`.
    case slowPhases(pace: Int64, count: Int, timeLeft: Int64)
    /// The first level's timeout covers these stalls, and the next one is expected within `timeLeft`.
    case coveredStalls(length: Int64, count: Int, timeLeft: Int64)
    /// The first level's policy does not let its timeout cover these stalls, which would take `neededTimeout`.
    case uncoveredStalls(length: Int64, count: Int, neededTimeout: Int64)
}

extension AdaptiveModel {
    package func lessons(underTimeout timeout: Int64) -> [Lesson] {
        func time(_ nanoseconds: Float) -> Int64 { Int64(saturating: Double(nanoseconds)) }
        var lessons: [Lesson] = []
        if formerUnit != .zero {
            lessons.append(.newPace(time(unit), former: time(formerUnit.value), heartbeats: samples))
        }
        if let phase = habits.longest(.slowPhase) {
            lessons.append(.slowPhases(pace: time(phase.length), count: Int(phase.count), timeLeft: phase.timeLeft))
        }
        if let stall = habits.longest(.stall, upTo: Float(timeout)), stall.length > Float(batchTimeout) {
            lessons.append(
                .coveredStalls(length: time(stall.length), count: Int(stall.count), timeLeft: stall.timeLeft))
        }
        if let stall = habits.longest(.stall), stall.shortest > Float(timeout) {
            let needed = time(Habits.margin * stall.length)
            lessons.append(.uncoveredStalls(length: time(stall.length), count: Int(stall.count), neededTimeout: needed))
        }
        return lessons
    }
}
