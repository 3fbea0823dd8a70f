import PhiAccrual

/// Decides when `ConnectionWatch` looks at the memory, and when it examines the connections.
///
/// An examination takes five system calls for each connection. It is due at once if the memory or the number of descriptors shows a
/// change. Otherwise it waits the longer the more connections there are, so that quiet ones add nothing to the cost of a second.
struct WatchSchedule {
    enum Step: Equatable {
        case nothing
        /// Report the memory, and the connections as they were.
        case report
        case examine
    }

    private static let looks: ClosedRange<Duration> = .milliseconds(50) ... .milliseconds(500)
    /// The fastest growth of memory that a flood causes.
    private static let floodRate = 1  // bytes per ns
    /// Growth of memory after which the connections are examined at once.
    private static let growth = 8 << 20  // bytes
    /// The same for each descriptor, if that is more. libzmq's queue of a healthy connection grows during its first 512 messages.
    private static let growthPerDescriptor = 4 << 10  // bytes
    /// One part in so many of the descriptors may come or go unexamined. The guard keeps more places than that in reserve.
    private static let unexaminedShare = 32
    /// Time between examinations, for each descriptor: while nothing shows a change, and after a small one or while nodes are refused.
    private static let spacing: (quiet: Duration, busy: Duration) = (.milliseconds(20), .milliseconds(1))

    private let reportInterval: Duration
    private var reported: Instant
    private var examined: (at: Instant, resident: Int, descriptors: Int)

    init(maxConnections: Int, resident: Int, at now: Instant) {
        // Few descriptors are used up soon.
        reportInterval = min(.seconds(5), .milliseconds(max(200, maxConnections)))
        (reported, examined) = (now, (now, resident, 0))
    }

    /// Before a flood could use up what is left.
    func nextLook(resident: Int, limit: Int, at now: Instant) -> Instant {
        let time = Duration.nanoseconds((limit - resident) / Self.floodRate)
        return now + max(Self.looks.lowerBound, min(time, Self.looks.upperBound, reportInterval))
    }

    /// - Parameter isShort: Whether the memory is over its limit, or was at the last examination.
    mutating func step(
        resident: Int, descriptors: @autoclosure () -> Int, isShort: Bool, isAccepting: Bool, at now: Instant
    ) -> Step {
        examined.resident = min(examined.resident, resident)
        let (age, before) = (now - examined.at, examined.descriptors)
        let isSpaced = age >= Self.spacing.busy * before
        let growth = max(Self.growth, Self.growthPerDescriptor * before)
        let isUrgent = isShort || resident > examined.resident + growth || !isAccepting && isSpaced
        guard isUrgent || now - reported >= reportInterval else { return .nothing }
        reported = now
        let descriptors = descriptors()
        let hasChanged = abs(descriptors - before) > (isSpaced ? 0 : before / Self.unexaminedShare)
        guard isUrgent || hasChanged || age >= Self.spacing.quiet * before else { return .report }
        examined = (now, resident, descriptors)
        return .examine
    }
}
