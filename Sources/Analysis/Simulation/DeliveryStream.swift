/// What reaches the detector's host in one simulated world, for several detectors that read it independently.
///
/// A world knows nothing of detectors, and costs more than most of them, so they share one. Only what some of them have not
/// read yet is kept.
final class DeliveryStream {
    private(set) var world: SimulatedWorld
    private let end: Int64
    private var deliveries: [SimulatedWorld.Delivery] = []
    /// The position of the first one that is kept.
    private var first = 0
    private var isComplete = false

    private static let capacity = 1 << 16
    /// A turn of a detector reads fewer.
    private static let turn = 1 << 13

    init(_ world: SimulatedWorld, until end: Int64) {
        self.world = world
        self.end = end
    }

    /// Nil after the last one.
    subscript(position: Int) -> SimulatedWorld.Delivery? {
        position - first < deliveries.count ? deliveries[position - first] : nil
    }

    /// Whether a detector at this position can run a turn: otherwise it may take what is not simulated yet for the end.
    func isReadable(from position: Int) -> Bool { isComplete || first + deliveries.count - position >= Self.turn }

    /// Simulates more, and drops what lies before a position.
    func refill(from position: Int) {
        deliveries.removeFirst(min(deliveries.count, position - first))
        first = position
        while !isComplete, deliveries.count < Self.capacity {
            guard let next = world.next(until: end) else {
                isComplete = true
                return
            }
            deliveries.append(next)
        }
    }

    /// Simulates the rest, which no detector reads.
    func finish() {
        while world.next(until: end) != nil {}
    }
}
