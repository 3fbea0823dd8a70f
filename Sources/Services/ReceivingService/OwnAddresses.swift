import PhiAccrual
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// The addresses at which a service listens. DHCP or a VPN may give them to the machine only after the service has started.
package final class OwnAddresses: Sendable {
    /// An address may be missing for this long before people are alerted, and before the nodes that need it are suspected.
    package static let grace = Duration.seconds(120)

    private struct State {
        var watched: Set<InternetAddress> = []
        var missingSince: Instant?
    }
    private let state = Mutex(State())

    package func watch(_ endpoints: [Endpoint], http host: String? = nil) {
        let addresses = endpoints.map(\.numericHost) + [host.flatMap { InternetAddress($0) }]
        state.withLock { $0.watched = Set(addresses.compactMap(\.self).filter { !$0.isLoopback || $0.isMissing }) }
    }

    /// A sentence for each address that the machine lacks now.
    package var problems: [String] {
        state.withLock { $0.watched }.filter(\.isMissing).map {
            "this machine does not have the address \($0), so no one can connect there: Phi waits for it, or you can correct the setting"
        }.sorted()
    }

    /// The first problem, once it has outlasted the grace.
    func lastingProblem(at now: Instant) -> String? {
        let problem = problems.first
        return state.withLock { state in
            state.missingSince = problem == nil ? nil : state.missingSince ?? now
            return now - (state.missingSince ?? now) >= Self.grace ? problem : nil
        }
    }
}

extension AccessControl {
    /// At a start, the known nodes of other machines if they may not be able to connect yet. Behind a wildcard, no one can tell which
    /// address is still to come, so it counts that the machine has just booted, or has no address at all.
    package func nodesAwaitingNetwork(at bound: [Endpoint]) -> [NodeIdentity] {
        let isEarly =
            Duration.nanoseconds(SystemClock.monotonic) < OwnAddresses.grace || InternetAddress.firstOfMachine == nil
        guard bound.contains(where: { $0.numericHost?.isMissing == true || $0.host == "0.0.0.0" && isEarly }) else {
            return []
        }
        let records = senders.book.withLock { $0.records }
        return records.filter { $0.record.address.flatMap { InternetAddress($0) }?.isLoopback == false }.map(\.node)
    }
}
