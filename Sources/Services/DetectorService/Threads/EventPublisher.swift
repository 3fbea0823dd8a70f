import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiReceivingService
import PhiRequests
import PhiZeroMQ

/// The thread that runs the `Feed`. It owns the sockets for events and requests, and appends to the state stores.
struct EventPublisher: ~Copyable {
    /// How soon to try again what a client or the system does not allow yet.
    private static let retryInterval: Duration = .milliseconds(20)
    /// Requests per turn, so that events get their share.
    private static let requestsPerTurn = 64
    private static let requestTimePerTurn: Duration = .milliseconds(5)
    /// A subscriber that fetches its events gets one page in each turn, and would fall behind if a turn had more events than a page.
    static let eventsPerTurn = 512
    /// Time for storing learned state when the service stops.
    private static let timeToClose: Duration = .seconds(3)

    private var feed: Feed
    private var sockets: EventSockets
    private let stores: FeedStores
    private let monitor: ServiceMonitor
    private let links: ServiceLinks
    private var loop: EventLoop
    private let inputSlot: Int
    private var operatorLog: OperatorLog
    private let backups: BackupSource
    private let background: BackgroundJobs
    private let historyThread = BackgroundThread()
    private var bursts = EventBursts()
    /// The last one that was logged.
    private var storeLoss: String?

    init(_ feed: Feed, sockets: consuming EventSockets, stores: FeedStores, _ monitor: ServiceMonitor, stop: WakeUp) {
        links = monitor.links
        loop = EventLoop(until: stop, clock: links.clocks.monotonic)
        inputSlot = loop.add(links.publisher)
        sockets.add(to: &loop)
        self.feed = feed
        self.sockets = sockets
        self.stores = stores
        self.monitor = monitor
        backups = BackupSource(clock: links.clocks.monotonic, access: links.access)
        background = BackgroundJobs(links)
        operatorLog = OperatorLog(logger: links.logger)
    }

    /// - Throws: Only if a socket can no longer be used. Nothing that a peer sends causes that.
    mutating func run() throws(ZeroMQError) {
        while !loop.isStopped {
            if feed.hasWork || feed.waitingReplies > 0 { try loop.poll() } else { try loop.wait(until: nextWakeUp) }
            sockets.dropRemovedWatchers(at: links.now, in: &loop)
            if stores.resume(with: feed) { links.logger.info("persistence works again") }
            try step(loop.isReadable(inputSlot) ? links.publisher.drain() : [])
            for _ in 1..<Self.eventsPerTurn / StoreCommit.maxEvents where feed.hasWork { try step([]) }
            let end = links.now + Self.requestTimePerTurn
            while links.now < end, try sendNextReply() {}
            try sockets.readSubscriptions()
            try answerRequests()
            if !sockets.isBound { sockets.bindAgain(at: links.now) }
        }
        try finish()
    }

    /// The detector loop has ended by now. Its last events are published before the sockets close.
    private mutating func finish() throws(ZeroMQError) {
        try step(links.publisher.drain())
        while feed.hasWork { try step([]) }
        while try sendNextReply() {}
        try carryOut(feed.stop(condition, at: links.clocks.time))
        stores.close(within: Self.timeToClose)
        if stores.own?.loss != nil { try step([]) }
        sendReplies()
    }

    private var nextWakeUp: Instant {
        let isWaiting = sockets.hasWaitingReplies || !sockets.isBound
        return isWaiting ? min(feed.nextBeacon, links.now + Self.retryInterval) : feed.nextBeacon
    }

    private var condition: Feed.Condition {
        Feed.Condition(
            detection: links.detection.view, storeLoss: stores.own?.loss, scope: monitor.cluster?.scope,
            backlog: links.requests.count)
    }

    // MARK: Inputs

    private mutating func step(_ mail: [Feed.Input]) throws(ZeroMQError) {
        let time = links.clocks.time
        let limits = time.now >= feed.nextBeacon ? links.limits.report(to: links.logger, at: time.now) : []
        let before = condition
        let loss = before.storeLoss.map { "\($0)" }
        if exchange(&storeLoss, with: loss) != loss, let loss { links.logger.error("persistence disabled: \(loss)") }
        try carryOut(feed.step(limits.isEmpty ? mail : mail + limits, before, at: time))
        // The commit may have lost the state store.
        if before.storeLoss == nil, stores.own?.loss != nil { try step([]) }
    }

    /// - Returns: False if none is due.
    private mutating func sendNextReply() throws(ZeroMQError) -> Bool {
        guard feed.waitingReplies > 0, let effects = feed.nextReply(condition, at: links.clocks.time) else {
            return false
        }
        try carryOut(effects)
        return true
    }

    private mutating func answerRequests() throws(ZeroMQError) {
        sendReplies()
        let start = links.now
        // While replies wait, further requests wait in their clients' queues.
        for _ in 0..<Self.requestsPerTurn
        where feed.waitingReplies < Self.requestsPerTurn && links.now - start < Self.requestTimePerTurn {
            guard let incoming = try sockets.receive() else { break }
            guard case .request(let request) = incoming else { continue }
            let checked = request.authorized(audit: links.access.audit)
            try carryOut(feed.receive(checked, condition, at: links.clocks.time))
        }
        sendReplies()
    }

    // MARK: Effects

    private mutating func carryOut(_ effects: Feed.Effects) throws(ZeroMQError) {
        stores.persist(effects) { [pings = links.pings] in pings.deliver($0) }
        if !effects.published.isEmpty { try publish(effects) }
        if let beacon = effects.beacon {
            links.feed.show(feed.view)
            try sockets.publish(beacon)
        }
        monitor.availability.add(effects.availability)
        links.send(effects.mail)
        for reply in effects.replies { reply.deliver() }
        for chore in effects.chores { perform(chore) }
        if effects.beacon != nil { tidy() }
    }

    private mutating func publish(_ effects: Feed.Effects) throws(ZeroMQError) {
        links.limits.note(kept: feed.log.storedBytes, by: .eventLog)
        links.feed.show(feed.view)
        for event in effects.published { try sockets.publish(event, epoch: feed.log.epoch) }
        let now = links.now
        feed.notePublication(at: now)
        links.feed.show(feed.view)
        for message in effects.unlogged { operatorLog.log(message, at: now) }
    }

    private mutating func sendReplies() {
        links.limits.refused(sockets.sendReplies(), by: .replies, at: links.now)
    }

    /// Once a second.
    private mutating func tidy() {
        operatorLog.logSum(at: links.now)
        backups.dropUnusedCopy(at: links.now)
        guard stores.own?.holdsEvents != true, bursts.hasEnded(at: feed.log.lastSequence) else { return }
        feed.releaseExcess()
        ProcessMemory.returnFreed()
    }

    private mutating func perform(_ chore: Feed.Chore) {
        switch chore {
        case .reset(let port):
            // Without a file descriptor for another socket, this one stays.
            guard (try? sockets.reset(port, at: links.now, in: &loop)) != nil else { return }
            links.publisher.put(.notice(.socketReset(port.rawValue), at: links.now))
        case .history(let request, let sink): answer(request, to: sink)
        case .backup(let id, let offset, let request):
            do {
                let answer = try backups.answer(copy: id, from: offset, of: stores.own, journal: stores.ofJournal)
                if id == nil, request.sender == nil { operatorLog.logBackup(from: request.address) }
                Reply(encoding: answer, to: request.sink).deliver()
            } catch { request.sink.put(.failure(error)) }
        case .log(let request, let address): operatorLog.log(request, from: address)
        case .past(let question, let sink): monitor.availability.ask(question, to: sink)
        case .reading(let read): if let job = read(feed.state(with: monitor)) { background.start(job) }
        }
    }

    /// A page takes milliseconds to make. Only a second one at the same time is made on this thread, which slows its client down.
    private func answer(_ request: HistoryRequest, to sink: ReplySink) {
        let request = request.limited(by: stores.own, at: links.clocks.wall())
        let page =
            feed.journal?.history(request, after: feed.log, stores)
            ?? HistoryPage.maker(for: request, feed.log, stores.own)
        do {
            try historyThread.run(
                { page().json }, then: { [links] in links.publisher.put(.reply(Reply($0, to: sink))) })
        } catch { sink.put(.success(page().json)) }
    }
}
