import PhiAccrual
import Synchronization

/// The time of day of a detector in a cluster. It is that of the machine, unless the cluster keeps another time.
///
/// So a step of the machine's clock has no effect until the cluster has accepted it.
package final class AgreedClock: Sendable {
    /// A larger change of the machine's clock is a step, in nanoseconds.
    package static let maxSlew: Int64 = 500_000_000

    private static let unknown = Int64.min

    private let offset = Atomic(unknown)

    /// - Parameter offset: From the monotonic clock to the cluster's time, in nanoseconds; nil while that is unknown.
    package func note(offset: Int64?) { self.offset.store(offset ?? Self.unknown, ordering: .relaxed) }

    func correcting(_ clocks: ServiceClocks) -> ServiceClocks {
        var corrected = clocks
        corrected.wall = { [self] in
            let own = clocks.wall()
            let offset = offset.load(ordering: .relaxed)
            guard offset != Self.unknown else { return own }
            let agreed = offset.addingSaturated(clocks.now.nanoseconds)
            return own.subtractingSaturated(agreed).magnitude > Self.maxSlew ? agreed : own
        }
        return corrected
    }
}
