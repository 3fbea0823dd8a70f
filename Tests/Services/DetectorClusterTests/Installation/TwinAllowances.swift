import PhiAccrual

/// What three detectors with faults cannot know as soon as a single one without, and by how many seconds they may therefore differ.
///
/// An episode is known by the second in which it starts.
struct TwinAllowances {
    /// The timeout in seconds that an operator may tune.
    static let longTimeout = 30
    /// Seconds by which the figures of availability may always differ.
    private static let usualDifference = 10

    struct Episode {
        let fault: TwinFault
        let victim: String
        /// The second in which the fault begins.
        let begin: Int
        let seconds: Int

        func affects(_ detector: String) -> Bool { detector == victim || fault == .etcdAway }
        func isWithoutEtcd(_ detector: String) -> Bool {
            affects(detector) && [.cutFromEtcd, .silentWatch, .etcdAway].contains(fault)
        }
    }

    let hasListen: Bool
    var episodes: [Int: Episode] = [:]
    /// By job, the second in which a detector has last ended without answering its ping. That ping is sent again, and may count twice.
    private(set) var lostAnswers: [NodeIdentity: Int] = [:]
    var tunedEpisodes: Set<Int> = []
    /// By episode, the seconds in which each job was still being learned. etcd has no verdict for that time, so a detector that was
    /// away does not know it.
    var learningTimes: [Int: [String: Int]] = [:]
    /// The nodes that have been silent since a detector lost its disk. That detector has no vote on them.
    var unknownToOne: Set<NodeIdentity> = []
    /// By episode, the nodes that were unknown to one detector when a detector was restarted.
    var tiedNodes: [Int: Set<String>] = [:]

    init(hasListen: Bool) { self.hasListen = hasListen }

    mutating func noteLostAnswer(of job: NodeIdentity, at second: Int) { lostAnswers[job] = second }

    /// A detector that is cut off from all notices that when its nodes time out. Until then, it takes a missing ping for a missed run.
    func mayBlame(_ node: String, inEpisode start: Int) -> Bool {
        node.hasPrefix("jobs/") && episodes[start]?.fault == .cutFromAll && !tunedEpisodes.isEmpty
    }

    /// Whether the node is a job whose pings the detectors cannot pass on while etcd is away.
    func lacksPings(of node: String) -> Bool { !hasListen && node.hasPrefix("jobs/") }

    func delayOfPage(for node: String, inEpisode start: Int) -> Int {
        guard let episode = episodes[start] else { return 0 }
        // Detectors that cannot pass pings on find a missed run only when etcd is back.
        let wait = lacksPings(of: node) ? episode.seconds : 0
        return delayOfSender(inEpisode: start) + wait + timeToBreakTie(on: node, inEpisode: start)
    }

    /// A detector that cannot deliver for the second time in ten minutes takes the receiver to be down, and waits for a minute.
    func delayOfSender(inEpisode start: Int) -> Int {
        guard let episode = episodes[start] else { return 0 }
        let failures = episodes.count { $1.fault == .cutFromReceivers && $1.victim == episode.victim }
        return episode.fault.maxDelay + (episode.fault == .cutFromReceivers && failures > 1 ? 50 : 0)
    }

    /// A restarted detector trusts a node for one more timeout. If only one other detector knows the node, the votes are even for so long.
    func timeToBreakTie(on node: String, inEpisode episode: Int) -> Int {
        tiedNodes[episode]?.contains(node) == true && !tunedEpisodes.isEmpty ? Self.longTimeout : 0
    }

    func secondsOfHistory(of node: String, at detector: String, inEpisode episode: Int) -> Int {
        var seconds = Self.usualDifference
        // A detector without etcd misses the pings that go to the others, and a timeout that is tuned.
        if let away = episodes[episode], away.isWithoutEtcd(detector) {
            if tunedEpisodes.contains(episode) { seconds = Self.longTimeout }
            if node.hasPrefix("jobs/") { seconds = max(Self.longTimeout, away.seconds + Self.usualDifference) }
        }
        // A detector that has lost its disk reads the past from etcd, which has learned of a death only when it was back.
        let hasLostDisk = episodes.contains { $0 > episode && $1.victim == detector && $1.fault.losesDisk }
        if let away = episodes[episode], away.fault == .etcdAway, hasLostDisk { seconds += away.seconds }
        if let away = episodes[episode], away.affects(detector), mayBlame(node, inEpisode: episode) {
            seconds += away.seconds
        }
        return seconds + (learningTimes[episode]?[node] ?? 0) + timeToBreakTie(on: node, inEpisode: episode)
    }
}
