import PhiAccrual
import PhiCMath

/// One connection from nodes to the detector: an ordered stream of bytes over a path that loses packets.
///
/// A lost packet is sent again after 200 ms and a round trip. Everything behind it waits, and arrives in one run. The settings are those
/// of `HeartbeatPublisher` on Linux 6.15 with an interval of a second: the wait doubles only from the seventh repetition on, and up to a
/// second. The model leaves out lost acknowledgements and congestion control, which lengthen the waits on a very bad link.
struct SimulatedConnection {
    private static let firstRetransmission: Int64 = 200_000_000  // ns
    private static let longestRetransmission: Int64 = 1_000_000_000  // ns
    /// How many repetitions come at equal distances.
    private static let linearRetransmissions = 6
    /// After this time without an acknowledgement the sender closes the connection.
    private static let maxRetransmission: Int64 = 10_000_000_000  // ns
    /// Heartbeats that wait for a connection; the newest beyond them are dropped.
    private static let queueLength = 16
    static let reconnection: ClosedRange<Int64> = 100_000_000...2_000_000_000  // ns
    /// How long after a cut a node may take to be heard again.
    static let longestAbsence = maxRetransmission + reconnection.upperBound

    /// A time in which the path loses all packets in a direction.
    struct Cut {
        var time: Range<Int64>
        var direction: Fault.Direction
    }
    private var cuts: [Cut] = []
    private var bursts: LossBursts?
    /// When the newest heartbeat of the stream arrives.
    private var lastArrival = Int64.min
    /// When the heartbeats that wait for a retransmission get through, in order.
    private var waiting: ArraySlice<Int64> = []
    /// When the sender gives the connection up; `.max`: not foreseen.
    private var breaksAt = Int64.max
    /// Where the delays of a recording go on; nil before the first.
    private var recordedPlace: Int?
    /// Whether a heartbeat is on its way that never gets through, so that nothing behind it does.
    private var isBlocked = false
    /// When the connection is there, or there again.
    private var opensAt: Int64
    /// When its host lost power: what was not sent until then is lost.
    private(set) var endsAt = Int64.max
    /// When a gateway last kept what arrived, to deliver it at the end of this time.
    var storage: Range<Int64>?
    /// Processes that send through it.
    var processes: [Int32] = []
    /// Whether several processes ever did.
    var isShared: Bool

    init(at now: Int64, isShared: Bool, network: Network) {
        opensAt = now
        self.isShared = isShared
        if network.burst > 0 { bursts = LossBursts(network, at: now) }
    }

    mutating func cut(_ cut: Cut) { cuts.append(cut) }
    mutating func losePower(at now: Int64) { endsAt = min(endsAt, now) }

    /// The connection closed, and its sender connects again.
    mutating func reopen(at now: Int64, network: Network, random: inout SplitMix64) {
        (breaksAt, isBlocked, waiting) = (.max, false, [])
        opensAt = now
        repeat {
            opensAt += Int64.random(in: Self.reconnection, using: &random)
            // Nothing gets through before the end of a cut.
            for cut in cuts where cut.time.contains(opensAt) { opensAt = cut.time.upperBound }
        } while isLost(at: opensAt, network: network, random: &random)
    }

    /// When a heartbeat, or the end of the stream, arrives that is sent now; nil if it never does.
    mutating func arrival(of now: Int64, network: Network, random: inout SplitMix64) -> Int64? {
        if now >= breaksAt { reopen(at: breaksAt, network: network, random: &random) }
        guard now >= opensAt, now < endsAt else { return nil }
        while let first = waiting.first, first <= now { waiting.removeFirst() }
        guard !isBlocked, waiting.count < Self.queueLength else { return nil }
        guard let sent = transmission(at: now, network: network, random: &random) else {
            (breaksAt, isBlocked) = (min(breaksAt, now + Self.maxRetransmission), true)
            return nil
        }
        guard sent < min(breaksAt, endsAt) else { return nil }
        let delay = nextDelay(network, random: &random)
        if isCut(at: sent, by: .toNodes) { noteUnacknowledged(since: sent) }
        let arrival = max(lastArrival, sent + delay)
        if sent > now || arrival > sent + delay { waiting.append(arrival) }
        lastArrival = arrival
        return arrival
    }

    /// Delays of a recording follow each other as they did there.
    private mutating func nextDelay(_ network: Network, random: inout SplitMix64) -> Int64 {
        let delays = network.recordedDelays
        guard !delays.isEmpty else { return Self.delay(network, random: &random) }
        let place = (recordedPlace ?? Int.random(in: delays.indices, using: &random)) % delays.count
        recordedPlace = place + 1
        return network.delay.addingSaturated(delays[place])
    }

    /// The time that one packet takes on the way.
    static func delay(_ network: Network, random: inout SplitMix64) -> Int64 {
        guard network.jitter > 0 else { return network.delay }
        // Box and Muller.
        let (u, v) = (Double.random(in: 0x1p-53..<1, using: &random), Double.random(in: 0..<1, using: &random))
        let normal = sqrt(-2 * log(u)) * cos(2 * .pi * v)
        return max(network.delay / 10, Int64(saturating: Double(network.delay) + normal * Double(network.jitter)))
    }

    /// When the packet is sent that gets through; nil if the sender gives up before.
    private mutating func transmission(at now: Int64, network: Network, random: inout SplitMix64) -> Int64? {
        let roundTrip = network.delay.addingSaturated(network.delay)
        let longest = max(Self.longestRetransmission, Int64(saturating: 3 * Double(roundTrip)))
        var sent = now
        var timeout = min(Self.firstRetransmission.addingSaturated(roundTrip), longest)
        var repetitions = 0
        while isLost(at: sent, network: network, random: &random) {
            sent = sent.addingSaturated(timeout)
            repetitions += 1
            if repetitions >= Self.linearRetransmissions { timeout = min(timeout.addingSaturated(timeout), longest) }
            if sent - now > Self.maxRetransmission { return nil }
        }
        return sent
    }

    private mutating func isLost(at instant: Int64, network: Network, random: inout SplitMix64) -> Bool {
        if !cuts.isEmpty, isCut(at: instant, by: .toDetector) { return true }
        guard network.loss > 0 else { return false }
        if network.burst == 0 {
            bursts = nil
        } else if bursts?.isOf(network) != true {
            bursts = LossBursts(network, at: instant)
        }
        return bursts?.isLost(at: instant, random: &random) ?? (Double.random(in: 0..<1, using: &random) < network.loss)
    }

    func isCut(at instant: Int64, by direction: Fault.Direction) -> Bool {
        cuts.contains { $0.time.contains(instant) && ($0.direction == direction || $0.direction == .both) }
    }

    /// The sender gives the connection up unless the path to it works again before.
    private mutating func noteUnacknowledged(since sent: Int64) {
        let end = cuts.reduce(sent) { $1.time.contains(sent) ? max($0, $1.time.upperBound) : $0 }
        guard breaksAt == .max, end - sent > Self.maxRetransmission else { return }
        breaksAt = sent + Self.maxRetransmission
    }
}

/// Times in which a path loses all packets, with exponential lengths (Gilbert, Bell System Technical Journal 39, 1960).
private struct LossBursts {
    private let lengths: (good: Double, bad: Double)  // ns, means
    private let loss: Double
    /// When the state changes, in order. Before the first change, packets get through.
    private var changes: ArraySlice<Int64> = []
    private var start: Int64

    init(_ network: Network, at now: Int64) {
        let bad = Double(network.burst)
        (lengths, loss, start) = ((bad * (1 - network.loss) / network.loss, bad), network.loss, now)
    }

    /// Whether these are the network's bursts, which may have changed.
    func isOf(_ network: Network) -> Bool { lengths.bad == Double(network.burst) && loss == network.loss }

    /// - Parameter instant: May be earlier than that of the last call, by at most the longest retransmission.
    mutating func isLost(at instant: Int64, random: inout SplitMix64) -> Bool {
        while changes.last ?? start <= instant {
            let mean = changes.count.isMultiple(of: 2) ? lengths.good : lengths.bad
            let length = -log(Double.random(in: 0x1p-53..<1, using: &random)) * mean
            changes.append((changes.last ?? start).addingSaturated(max(1, Int64(saturating: length))))
        }
        // Both changes of a burst at once, so that the state before the first remaining one stays the same.
        while changes.count > 2, changes[changes.startIndex + 1] < instant - 30_000_000_000 {
            start = changes[changes.startIndex + 1]
            changes.removeFirst(2)
        }
        return !changes.count { $0 <= instant }.isMultiple(of: 2)
    }
}
