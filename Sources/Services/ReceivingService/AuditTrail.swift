import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import Synchronization

/// Logs and publishes who did what, and counts refusals. What peers can repeat gets one entry per minute.
package final class AuditTrail: Sendable {
    private struct State {
        var refusals = RateLimitedLog<SecurityStatus.Refusal>()
        /// Apart for each kind, so that strangers cannot hide what the holders of keys do.
        var throttles: [String: Throttle] = [:]
        var publish: (@Sendable (AccessNotice) -> Void)?
        /// From before the service published events.
        var early: [AccessNotice] = []
    }
    private let state = Mutex(State())
    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    var refusals: [String: Int64] {
        Dictionary(uniqueKeysWithValues: state.withLock(\.refusals.counts).map { ($0.rawValue, $1) })
    }
    var isRefusing: Bool { state.withLock { $0.refusals.isRising(at: MonotonicClock.now) } }

    /// - Parameter publish: Called on any thread, for the first entries so far and for each further one.
    package func publish(with publish: @escaping @Sendable (AccessNotice) -> Void) {
        state.withLock { state in
            state.early.forEach(publish)
            (state.publish, state.early) = (publish, [])
        }
    }

    package func record(_ notice: AccessNotice) {
        var metadata: Logger.Metadata = ["code": "\(notice.code.rawValue)"]
        (metadata["by"], metadata["count"]) = (notice.by.map { "\($0)" }, notice.count.map { "\($0)" })
        let level: Logger.Level =
            switch notice.code {
            case .subscribed, .operatorRequest, .rolesChanged: .info
            case .insecure, .refused, .senderChanged: .warning
            case .rolesInvalid: .error
            }
        logger.log(level: level, "\(notice.explanation)", metadata: metadata)
        state.withLock { state in
            if let publish = state.publish {
                publish(notice)
            } else if state.early.count < 100 {
                state.early.append(notice)
            }
        }
    }

    /// Records at most one notice of a code per minute, key, and scope.
    package func recordRarely(
        _ code: AccessNotice.Code, by name: String, about scope: PolicyScope = .everyone,
        _ explanation: @autoclosure () -> String
    ) {
        record(kind: code.rawValue, from: "\(name) \(scope)") {
            AccessNotice(code, explanation(), by: name, about: scope)
        }
    }

    /// Counts a refusal, and records at most one of its kind per minute and source: the address if there is one, else the key.
    package func refuse(
        _ refusal: SecurityStatus.Refusal, by name: String?, at address: String? = nil,
        _ explanation: @autoclosure () -> String
    ) {
        state.withLock { $0.refusals.count(refusal, at: MonotonicClock.now) { _ in } }
        record(kind: refusal.rawValue, from: address ?? name ?? "") { AccessNotice(.refused, explanation(), by: name) }
    }

    /// Counts a handshake that ended before the peer showed its key. libzmq does not say from where it came.
    package func refuseHandshakeWithoutKey() {
        refuse(.handshake, by: nil, "Refused a connection for heartbeats: the peer has no key, or a wrong server key.")
    }

    private func record(kind: String, from source: String, _ notice: () -> AccessNotice) {
        let now = MonotonicClock.now
        guard let count = state.withLock({ $0.throttles[kind, default: Throttle()].pass(source, at: now) }) else {
            return
        }
        var notice = notice()
        notice.count = count
        record(notice)
    }
}

/// Lets one case per source and minute pass. Unlike `RateLimitedLog`, it is bounded although peers choose the sources.
struct Throttle {
    private var sources: [String: (passed: Instant, since: Int64)] = [:]
    private var nextCleaning = Instant(nanoseconds: .min)
    /// Further sources within a minute count as one.
    static let maxSources = 50
    private static let period: Duration = .seconds(60)

    /// - Returns: For how many cases this one stands; nil if it does not pass.
    mutating func pass(_ name: String, at now: Instant) -> Int64? {
        if sources[name] == nil, sources.count >= Self.maxSources, now >= nextCleaning {
            sources = sources.filter { now - $0.value.passed < Self.period }
            nextCleaning = now + .seconds(1)
        }
        let source = sources[name] != nil || sources.count < Self.maxSources ? name : "*"
        guard let last = sources[source], now - last.passed < Self.period else {
            return 1 + (sources.updateValue((now, 0), forKey: source)?.since ?? 0)
        }
        sources[source]?.since += 1
        return nil
    }
}
