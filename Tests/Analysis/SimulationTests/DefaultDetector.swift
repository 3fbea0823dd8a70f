import PhiAccrual
import PhiNetworkProfiles
import PhiTestSupport

/// The default detector, for tests that give it each heartbeat themselves. Its nodes form one group, and times are nanoseconds.
struct DefaultDetector {
    var detector: Detector
    var events: [Event] = []

    init(policy: String? = nil) throws {
        let parameters = AdaptiveModel.Parameters(profile: NetworkProfile.any?.lateness)
        let levels = try policy.map { [Level.suspect(try Policy(parsing: $0))] } ?? Level.standard
        detector = Detector(.init(levels: levels, model: .adaptive(parameters)))
    }

    mutating func hear(_ name: String, _ sequence: Int64, sent: Int64? = nil, announcing interval: Int64, at now: Int64)
    {
        let heartbeat = Heartbeat(
            key: .named(name), incarnation: 1, sequence: UInt32(sequence), sent: sent, announcedInterval: interval)
        if !detector.knows(heartbeat.key), let identity = try? NodeIdentity(group: "lab", name: name) {
            apply(.announcement(identity, heartbeat.key, at: Instant(nanoseconds: now)))
        }
        apply(.heartbeats([heartbeat], at: Instant(nanoseconds: now)))
    }

    /// Handles each earlier deadline first.
    mutating func apply(_ input: DetectorInput) {
        if let now = input.instant { detector.advanceIdeally(before: now, into: &events) }
        detector.apply(input, into: &events)
    }

    func status(_ name: String, at now: Int64 = 0) -> NodeStatus? {
        detector.status(of: .named(name), at: Instant(nanoseconds: now))
    }
    func timeout(_ name: String) -> Int64 { status(name)?.levels[0].timeout ?? 0 }
    func trusts(_ name: String) -> Bool { detector.trusts(.named(name)) }

    var transitions: [Transition] {
        events.compactMap { if case .transition(let change) = $0 { change } else { nil } }
    }
}
