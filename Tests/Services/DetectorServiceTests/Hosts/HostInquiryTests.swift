import PhiAccrual
import PhiPlatform
import PhiTestSupport
import PhiZeroMQ
import Testing

@testable import PhiDetectorService

/// One end of a TCP connection, after `tcp_keepalive_timer` and `tcp_sock_set_keepidle_locked` of Linux. Times are milliseconds.
private struct ModelKernel {
    var options: KeepaliveSchedule
    /// Whether a packet that is sent at this time is acknowledged.
    let isAnswered: (Int) -> Bool
    private(set) var lastHeard = 0
    private(set) var closedAt: Int?
    private(set) var sent: [Int] = []
    private var probes: Int32 = 0
    private var retransmissions: Int32 = 0
    private var deliveredBytes: UInt64 = 0
    private var emptySegments: UInt32 = 0
    private var timer: Int
    /// Nil unless data is unacknowledged.
    private var retransmissionTimer: Int?

    init(_ options: KeepaliveSchedule, hasDataInFlight: Bool, isAnswered: @escaping (Int) -> Bool) {
        self.options = options
        self.isAnswered = isAnswered
        timer = Int(options.idle) * 1000
        retransmissionTimer = hasDataInFlight ? 200 : nil
    }

    func read(at now: Int) -> KeepaliveReading? {
        guard closedAt == nil else { return nil }
        return KeepaliveReading(
            silence: .milliseconds(now - lastHeard), probes: probes, retransmissions: retransmissions,
            deliveredBytes: deliveredBytes, emptySegments: emptySegments)
    }

    mutating func apply(_ new: KeepaliveSchedule, at now: Int) {
        options = new
        timer = max(now + 1, lastHeard + Int(new.idle) * 1000)
    }

    /// Data that acknowledges nothing new need not reset the count of probes.
    mutating func receiveData(at now: Int) {
        guard closedAt == nil else { return }
        lastHeard = now
        deliveredBytes += 40
    }

    /// The other end repeats data that has arrived before. Its acknowledgement is valid, and acknowledges nothing new.
    mutating func receiveRepetition(at now: Int) {
        guard closedAt == nil else { return }
        lastHeard = now
        probes = 0
    }

    /// A keepalive probe of the other end lies before the window, so the kernel only counts it.
    mutating func receiveProbe() { emptySegments += 1 }

    mutating func run(to end: Int) {
        while closedAt == nil, min(timer, retransmissionTimer ?? .max) <= end {
            if let now = retransmissionTimer, now <= timer { retransmit(at: now) } else { fire(at: timer) }
        }
    }

    private mutating func retransmit(at now: Int) {
        if let limit = options.userTimeout, now >= Int(limit) * 1000 { return closedAt = now }
        retransmissions += 1
        retransmissionTimer = now + (200 << Int(retransmissions))
        send(at: now)
    }

    private mutating func fire(at now: Int) {
        let idle = Int(options.idle) * 1000
        guard retransmissionTimer == nil else { return timer = now + idle }
        guard now - lastHeard >= idle else { return timer = lastHeard + idle }
        let isGivenUp = options.userTimeout.map { now - lastHeard >= Int($0) * 1000 && probes > 0 }
        if isGivenUp ?? (probes >= options.count) { return closedAt = now }
        probes += 1
        timer = now + Int(options.interval) * 1000
        send(at: now)
    }

    private mutating func send(at now: Int) {
        sent.append(now)
        guard isAnswered(now) else { return }
        emptySegments += 1
        lastHeard = now
        probes = 0
        retransmissions = 0
        retransmissionTimer = nil
    }
}

/// A connection that falls silent at time 0, and is asked about later.
private struct InquiryHistory {
    var kernel: ModelKernel
    /// The times at which an inquiry begins.
    var beginnings: [Int]
    var unwantedFrom = Int.max
    /// The detector stands still in this period.
    var pause = 0..<0
    var dataAt: Int?
    /// When the other end repeats its last data, or sends its own probes.
    var repetitions: Set<Int> = []
    var foreignProbes: Set<Int> = []
    private(set) var answers: [(answers: Bool, at: Int)] = []
    private(set) var isOver = false

    static let end = 400_000

    init(_ kernel: ModelKernel, beginnings: [Int]) {
        self.kernel = kernel
        self.beginnings = beginnings
    }

    mutating func run() {
        var inquiry = HostInquiry(kernel.options)
        for now in stride(from: 0, through: Self.end, by: 50) {
            kernel.run(to: now)
            if now == dataAt { kernel.receiveData(at: now) }
            if repetitions.contains(now) { kernel.receiveRepetition(at: now) }
            if foreignProbes.contains(now) { kernel.receiveProbe() }
            let instant = Instant(nanoseconds: Int64(now) * 1_000_000)
            if beginnings.contains(now) { inquiry.begin(at: instant) }
            guard let due = inquiry.nextLook, due <= instant, !pause.contains(now) else { continue }
            let step = inquiry.look(kernel.read(at: now), isWanted: now < unwantedFrom, at: instant)
            if let options = step.options { kernel.apply(options, at: now) }
            if let found = step.answers { answers.append((found, now)) }
        }
        isOver = inquiry.nextLook == nil
    }
}

@Suite struct `An inquiry about a machine` {
    private static let seeds = historySeeds(600, quickly: 150)

    private func schedule(_ random: inout SplitMix64) throws -> KeepaliveSchedule {
        try #require(HeartbeatSockets.liveness(ofSocket: random.chance(0.5) ? 0 : 1).keepalive)
    }

    /// A time on the grid of the history, below a limit.
    private func time(below limit: Duration, _ random: inout SplitMix64) -> Int {
        50 * Int.random(in: 1..<Int(limit / .milliseconds(50)), using: &random)
    }

    @Test(.slow, arguments: seeds) func `closes a cut connection when it would have closed anyway`(seed: UInt64) throws
    {
        var random = SplitMix64(seed: seed)
        let regular = try schedule(&random)
        var untouched = ModelKernel(regular, hasDataInFlight: random.chance(0.2)) { _ in false }
        let beginnings = (0...seed % 3).map { _ in time(below: regular.limit, &random) }
        var history = InquiryHistory(untouched, beginnings: beginnings)
        if random.chance(0.3) { history.unwantedFrom = time(below: regular.limit, &random) }
        history.run()
        untouched.run(to: InquiryHistory.end)
        #expect(history.kernel.closedAt == untouched.closedAt)
        #expect(history.isOver && history.answers.allSatisfy { !$0.answers })
    }

    @Test(.slow, arguments: seeds) func `says only what is true, and leaves the connection as it was`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let regular = try schedule(&random)
        let cut = 0..<time(below: regular.limit * 1.5, &random)
        let loss = [0, 0.36, 0.8][Int(seed % 3)]
        let isAnswered = { (now: Int) in
            var draw = SplitMix64(seed: seed << 32 | UInt64(now))
            return !cut.contains(now) && !draw.chance(loss)
        }
        let kernel = ModelKernel(regular, hasDataInFlight: random.chance(0.2), isAnswered: isAnswered)
        let start = time(below: regular.limit, &random)
        var history = InquiryHistory(kernel, beginnings: [start])
        if random.chance(0.3) { history.unwantedFrom = start + time(below: .seconds(8), &random) }
        if random.chance(0.3) { history.pause = start + 50..<start + 50 + time(below: .seconds(40), &random) }
        if random.chance(0.2) { history.dataAt = start + time(below: .seconds(20), &random) }
        history.run()

        let sent = history.kernel.sent
        let signsOfLife = sent.filter(isAnswered) + [history.dataAt].compactMap(\.self)
        for (answers, at) in history.answers where answers {
            #expect(signsOfLife.contains { (start...at).contains($0) })
        }
        for (answers, at) in history.answers where !answers {
            let tries = sent.filter { $0 <= at }.suffix(5)
            #expect(tries.count == 5 && !tries.contains(where: isAnswered) && tries.last ?? 0 > start)
        }
        #expect(history.isOver)
        if let closedAt = history.kernel.closedAt {
            // Unacknowledged data has its own limit, which counts from when it was sent.
            let since = regular.userTimeout == nil ? history.kernel.lastHeard : 0
            #expect(.milliseconds(closedAt - since) >= regular.limit)
        } else {
            #expect(history.kernel.options == regular)
        }
    }

    @Test(.slow, arguments: seeds) func `finds a frozen process in two seconds, and a cut link in six`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let regular = try schedule(&random)
        let isCut = random.chance(0.5)
        let start = 1000 + time(below: regular.limit - .seconds(6), &random)
        var history = InquiryHistory(ModelKernel(regular, hasDataInFlight: false) { _ in !isCut }, beginnings: [start])
        history.run()
        #expect(history.answers.map(\.answers) == [!isCut])
        #expect(history.answers.allSatisfy { $0.at - start <= (isCut ? 6000 : 2000) })
    }

    @Test(.slow, arguments: seeds) func `hears no answer on a link that works only towards the detector`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let regular = try schedule(&random)
        let kernel = ModelKernel(regular, hasDataInFlight: random.chance(0.2)) { _ in false }
        var history = InquiryHistory(kernel, beginnings: (0...seed % 2).map { _ in time(below: .seconds(9), &random) })
        // A kernel sends probes only while it has nothing to repeat.
        if random.chance(0.8) {
            let timeout = 150 + time(below: .seconds(1), &random)
            history.repetitions = Set((1...Int.random(in: 1...8, using: &random)).map { timeout * ((1 << $0) - 1) })
        } else {
            history.foreignProbes = Set(stride(from: 0, to: 60_000, by: time(below: .seconds(3), &random)))
        }
        if random.chance(0.3) { history.pause = 3000..<3000 + time(below: .seconds(20), &random) }
        var untouched = history
        untouched.beginnings = []
        history.run()
        untouched.run()
        #expect(history.isOver && history.answers.allSatisfy { !$0.answers })
        if history.pause.isEmpty { #expect(history.kernel.closedAt == untouched.kernel.closedAt) }
    }

    @Test func `hears a busy connection, on which the kernel sends no probe`() throws {
        let regular = try #require(Liveness.heartbeatListener.keepalive)
        var history = InquiryHistory(ModelKernel(regular, hasDataInFlight: false) { _ in false }, beginnings: [200])
        history.dataAt = 500
        history.run()
        #expect(history.answers.map(\.answers) == [true])
    }

    @Test func `takes the repetitions of unacknowledged data as tries`() throws {
        let regular = try #require(Liveness.heartbeatListener.keepalive)
        var history = InquiryHistory(ModelKernel(regular, hasDataInFlight: true) { _ in false }, beginnings: [3200])
        history.run()
        #expect(history.answers.map(\.answers) == [false])
    }

    @Test func `corrects itself if a silent machine answers later`() throws {
        let regular = try #require(Liveness.heartbeatListener.keepalive)
        var history = InquiryHistory(ModelKernel(regular, hasDataInFlight: false) { $0 > 20_000 }, beginnings: [3200])
        history.run()
        #expect(history.answers.map(\.answers) == [false, true])
    }
}
