import PhiAccrual
import Synchronization

/// The time of day of a detector in a cluster. It is that of the machine, unless the cluster keeps another time.
///
/// So a step of the machine's clock has no effect until the cluster has accepted it.
package final class AgreedClock: Sendable {
    /// A larger change of the machine's clock is a step, in nanoseconds.
    package static let maxSlew: Int64 = 500_000_000

    /// From the monotonic clock to the cluster's time, in nanoseconds; nil while that is unknown.
    package let offset = Mutex<Int64?>(nil)

    func correcting(_ clocks: ServiceClocks) -> ServiceClocks {
        var corrected = clocks
        corrected.wall = { [self] in
            let own = clocks.wall()
            guard let agreed = offset.withLock({ $0 })?.addingSaturated(clocks.now.nanoseconds) else { return own }
            return own.subtractingSaturated(agreed).magnitude > Self.maxSlew ? agreed : own
        }
        return corrected
    }
}
