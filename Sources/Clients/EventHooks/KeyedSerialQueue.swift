/// A queue of work. Work of one subject runs in order; work of different subjects runs concurrently.
///
/// Pure bookkeeping: the caller asks what may begin, runs it, and reports when it has ended.
package struct KeyedSerialQueue<Subject: Hashable, Work> {
    private struct Line {
        var waiting: ArraySlice<Work> = []
        var isBusy = false
    }
    private let atOnce: Int
    private let capacity: Int
    private var lines: [Subject: Line] = [:]
    /// Subjects that have waiting work and none running, in the order in which they became ready.
    private var ready: ArraySlice<Subject> = []
    /// Number of work items that have begun and not ended.
    package private(set) var running = 0
    /// Number of work items that have not begun.
    package private(set) var waiting = 0

    /// - Parameters:
    ///   - atOnce: Maximum number of running work items; at least 1.
    ///   - capacity: Maximum number of waiting work items; at least 1.
    package init(atOnce: Int, capacity: Int) {
        precondition(atOnce >= 1 && capacity >= 1, "a queue needs room for work")
        (self.atOnce, self.capacity) = (atOnce, capacity)
    }

    /// Whether the caller should add nothing more for now.
    package var isFull: Bool { waiting >= capacity }

    package mutating func add(_ work: Work, of subject: Subject) {
        if lines[subject] == nil { ready.append(subject) }
        lines[subject, default: Line()].waiting.append(work)
        waiting += 1
    }

    /// Begins the next work, if any may begin; it runs until `end(of:)`.
    package mutating func begin() -> (subject: Subject, work: Work)? {
        guard running < atOnce, let subject = ready.popFirst() else { return nil }
        return beginWork(of: subject)
    }

    /// The same for one subject, which may pass the others.
    package mutating func begin(of subject: Subject) -> (subject: Subject, work: Work)? {
        guard running < atOnce, lines[subject]?.isBusy == false, let index = ready.firstIndex(of: subject) else {
            return nil
        }
        return beginWork(of: ready.remove(at: index))
    }

    private mutating func beginWork(of subject: Subject) -> (subject: Subject, work: Work)? {
        guard let work = lines[subject]?.waiting.popFirst() else { return nil }
        lines[subject]?.isBusy = true
        running += 1
        waiting -= 1
        return (subject, work)
    }

    /// Reports that the running work of this subject has ended.
    package mutating func end(of subject: Subject) {
        guard let line = lines[subject], line.isBusy else { preconditionFailure("no work of this subject was started") }
        running -= 1
        if line.waiting.isEmpty {
            lines[subject] = nil
        } else {
            lines[subject]?.isBusy = false
            ready.append(subject)
        }
    }

    /// Interrupts the running work of this subject, which will be tried again: others may run in the meantime, but no other work of
    /// this subject.
    package mutating func suspend(_ subject: Subject) {
        precondition(lines[subject]?.isBusy == true, "no work of this subject was started")
        running -= 1
    }

    /// Makes suspended work wait again, before all other work of its subject.
    package mutating func retry(_ work: Work, of subject: Subject) {
        guard let line = lines[subject], line.isBusy else {
            preconditionFailure("no work of this subject was suspended")
        }
        lines[subject] = Line(waiting: [work] + line.waiting)
        ready.append(subject)
        waiting += 1
    }

    /// Drops all work that has not begun.
    package mutating func clear() {
        for subject in lines.keys { lines[subject]?.waiting = [] }
        lines = lines.filter { $0.value.isBusy }
        (ready, waiting) = ([], 0)
    }
}
