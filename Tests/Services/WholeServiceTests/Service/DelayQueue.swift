import PhiAccrual

/// A mailbox between two threads. Its messages keep their order, and some are late.
struct DelayQueue<Element> {
    var minDelay = Duration.zero
    private let maxJitter: Int
    private var random: SplitMix64
    private var elements: [(element: Element, due: Instant)] = []

    /// - Parameter isPrompt: Whether no message is late.
    init(seed: UInt64, isPrompt: Bool = false) {
        random = SplitMix64(seed: seed)
        maxJitter = isPrompt ? 1 : 60  // ms
    }

    var isEmpty: Bool { elements.isEmpty }
    var count: Int { elements.count }
    var nextDue: Instant { elements.first?.due ?? .never }

    mutating func put(_ new: [Element], at now: Instant) {
        guard !new.isEmpty else { return }
        let jitter = Int.random(in: 0..<4, using: &random) == 0 ? Int.random(in: 0..<maxJitter, using: &random) : 0
        elements += new.map { ($0, now + minDelay + .milliseconds(jitter)) }
    }

    mutating func drain(at now: Instant) -> [Element] {
        guard nextDue <= now else { return [] }
        let due = elements.prefix { $0.due <= now }.map(\.element)
        elements.removeFirst(due.count)
        return due
    }
}
