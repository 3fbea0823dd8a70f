import PhiAccrual
import PhiArrivalFiles
import PhiArrivals
import PhiNetworkProfiles
import PhiTraces

/// The contribution of one recording to a profile.
package struct FittedTrace: Sendable {
    package let source: NetworkProfile.Source
    let arrivals: RecordedArrivals
    let lateness: LatenessProfile

    /// Minimum number of heartbeats in a recording. Shorter recordings are dominated by chance events.
    package static let minHeartbeats = 1000

    /// - Parameter origin: The source of the recording, and its licence.
    /// - Throws: `TraceError`, `RecordingError`, `CannotRead`, or `TooFewHeartbeats`.
    package init(_ input: ArrivalFile, origin: String? = nil, onNote: (TraceNote) -> Void = { _ in }) throws {
        let path = input.path
        let digest = try InputFile.sha256(ofFiles: try input.files)
        arrivals = try RecordedArrivals(input, onNote: onNote)
        let file = path.split(separator: "/").last.map(String.init) ?? path
        guard arrivals.samples >= Self.minHeartbeats, let lateness = LatenessProfile(of: arrivals) else {
            throw TooFewHeartbeats(path: path, heartbeats: arrivals.samples)
        }
        self.lateness = lateness
        source = NetworkProfile.Source(
            trace: file, sha256: digest, heartbeats: arrivals.samples,
            nodes: arrivals.nodes.count, origin: origin)
    }
}

package struct TooFewHeartbeats: Error, Hashable, Sendable, CustomStringConvertible {
    package var path: String
    package var heartbeats: Int
    package var description: String {
        let found = heartbeats == 0 ? "none" : "\(heartbeats)"
        return "\(path) must have at least \(FittedTrace.minHeartbeats) heartbeats, not counting the first of "
            + "each node, found \(found)"
    }
}
