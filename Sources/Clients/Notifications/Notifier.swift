import Dispatch
import PhiAccrual
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiRequests
import Synchronization

/// Keeps receivers up to date with incidents.
///
/// Each receiver has a thread, so a slow one delays no other, and another thread saves what they have acknowledged. No method but `stop`
/// waits for any of them.
package final class Notifier: Sendable {
    private struct State {
        var reconciler: Reconciler
        /// Wakes the thread of each receiver, by its key.
        var bells: [String: Bell] = [:]
        var isStopped = false
        /// Until when its role in a cluster holds. A process that wakes from a freeze must not send as if it still had that role.
        var roleEnd = Instant(nanoseconds: .max)
    }
    /// The number of receivers that the state folder knew at the start, and that were not configured any more.
    package let goneReceivers: Int
    /// What the sender of its cluster has last shared. It is decoded only if someone asks who was told.
    private struct Inheritance {
        var json: [UInt8] = []
        var alerts: SharedAlerts?
    }
    private let state: Mutex<State>
    private let inheritance = Mutex(Inheritance())
    private let sender: Sender
    private let senders = DispatchGroup()
    private let news = Bell()
    /// Whether the last save failed. Locked while saving, so that an older state cannot overwrite a newer one.
    private let isUnsaved = Mutex(false)
    private let canJudge: @Sendable () -> Bool
    private let wallClock: @Sendable () -> Int64
    private let file: DurableFile?
    private let share: (@Sendable ([UInt8]) -> Void)?
    private let log: @Sendable (_ sentence: String, _ isProblem: Bool) -> Void

    /// Sends nothing before an `IncidentLoop` runs with it. End it with `stop`.
    /// - Parameters:
    ///   - files: Nil without a state folder. The ledgers are saved at most five times a second.
    ///   - share: In a cluster, it gets what the next sender needs. Call `assume` then.
    ///   - canJudge: Whether the source of the incidents works. A dead man's switch is called only then.
    /// - Throws: At the system's limits on threads and open files.
    package init(
        _ receivers: [Receiver], files: AlertFiles?, share: (@Sendable ([UInt8]) -> Void)? = nil,
        wallClock: @escaping @Sendable () -> Int64 = { WallClock.now },
        canJudge: @escaping @Sendable () -> Bool,
        log: @escaping @Sendable (_ sentence: String, _ isProblem: Bool) -> Void
    ) throws {
        var ledgers = SavedLedgers()
        do { if let saved = try files?.readLedgers() { ledgers = try SavedLedgers(saved) } } catch {
            log("the state of the receivers is ignored, because \(error): open incidents are sent again", true)
        }
        var reconciler = Reconciler(
            receivers, restoring: ledgers, isInCluster: share != nil, seed: .random(in: 0 ... .max),
            at: MonotonicClock.now)
        // The next start must know of these receivers even if they never get a message.
        if files != nil, ledgers.receivers.isEmpty, !receivers.isEmpty { reconciler.isUnsaved = true }
        goneReceivers = ledgers.receivers.keys.count { receivers.successor(of: $0, formerRoles: ledgers.roles) == nil }
        self.canJudge = canJudge
        self.wallClock = wallClock
        self.log = log
        self.share = share
        file = files?.ledgers
        sender = try Sender()
        state = Mutex(State(reconciler: reconciler))
        _ = try SocketThread(name: "phi-notify-save") { self.keepSaving() }
        change { _ in }
    }

    private var present: Timestamp { Timestamp(unixNanoseconds: wallClock()) }

    /// Nil until it is set.
    package var scope: String? { state.withLock { $0.reconciler.origin?.scope } }
    package var receivers: [ReceiverStatus] { state.withLock { $0.reconciler }.statuses }

    /// The open incidents, each with the receivers that get it.
    package func addingReceipts(to incidents: [Incident]) -> [Incident] {
        guard !incidents.isEmpty else { return [] }
        let ofSender = inheritance.withLock { shared in
            if shared.alerts == nil, !shared.json.isEmpty {
                shared.alerts = try? WireJSON.decode(SharedAlerts.self, from: shared.json)
            }
            return shared.alerts
        }
        return state.withLock { $0.reconciler }.addingReceipts(to: incidents, ofSender: ofSender)
    }

    func follow(_ effects: Alerting.Effects) {
        if effects.concernsReceivers { change { $0.follow(effects, at: MonotonicClock.now, time: present) } }
    }

    /// Receivers get nothing before the first call.
    package func setOrigin(_ origin: Origin) {
        if state.withLock({ $0.reconciler.origin }) != origin { change { $0.origin = origin } }
    }

    /// As `Reconciler.assume`. Call it once a second.
    package func assume(_ role: SendingRole?, isCovered: Bool, inheritance: [UInt8]) {
        let now = MonotonicClock.now
        self.inheritance.withLock { if $0.json != inheritance { $0 = Inheritance(json: inheritance) } }
        state.withLock { state in
            state.reconciler.doubtRole()
            state.roleEnd = now + .seconds(3)
        }
        change { reconciler in
            reconciler.note(isCovered: isCovered, at: now, time: present)
            reconciler.assume(role, inheritance: inheritance, at: now, time: present)
        }
    }

    package func reload(_ receivers: [Receiver]) {
        change { $0.reload(receivers, at: MonotonicClock.now, time: present) }
    }

    /// Gives what is due a second and a half to be delivered, and saves the state.
    package func stop() {
        state.withLock { $0.isStopped = true }
        change { _ in }
        if senders.wait(timeout: .now() + .milliseconds(1500)) == .timedOut {
            sender.cancel()
            _ = senders.wait(timeout: .now() + .milliseconds(500))
        }
        saveNews(isLast: true)
    }

    /// Applies an input, and lets each receiver's thread look at it.
    private func change(_ body: (inout Reconciler) -> Void) {
        let problem: (any Error)? = state.withLock { state in
            body(&state.reconciler)
            for bell in state.bells.values { bell.ring() }
            for key in state.reconciler.keys where state.bells[key] == nil && !state.isStopped {
                let bell = Bell()
                senders.enter()
                do { _ = try SocketThread(name: "phi-notify") { self.serve(key, bell) } } catch {
                    senders.leave()
                    return error
                }
                state.bells[key] = bell
            }
            return nil
        }
        news.ring()
        if let problem { log("a receiver waits for the next incident, because it has no thread: \(problem)", true) }
    }

    private func serve(_ key: String, _ bell: Bell) {
        defer { senders.leave() }
        while let turn = nextTurn(of: key) {
            switch turn {
            case .wait(let time): bell.wait(for: time.map { $0 - MonotonicClock.now })
            case .send(let delivery):
                let outcome = sender.send(delivery, at: present)
                let (entries, isStopped) = state.withLock { state in
                    let now = MonotonicClock.now
                    return (
                        state.reconciler.finish(delivery, for: key, with: outcome, at: now, time: present),
                        state.isStopped
                    )
                }
                news.ring()
                if isStopped, outcome != .accepted { return }
                for entry in entries { log(entry.sentence, entry.isProblem) }
            }
        }
    }

    /// Nil if the receiver's thread has nothing more to do.
    private func nextTurn(of key: String) -> Reconciler.Turn? {
        let canJudge = canJudge()
        return state.withLock { state in
            if MonotonicClock.now > state.roleEnd { state.reconciler.doubtRole() }
            var turn = state.reconciler.next(
                for: key, canJudge: canJudge && !state.isStopped, at: MonotonicClock.now, time: present)
            if state.isStopped, case .wait = turn { turn = nil }
            if turn == nil { state.bells[key] = nil }
            return turn
        }
    }

    private func keepSaving() {
        let pause = Bell()
        while !state.withLock({ $0.isStopped }) {
            news.wait(for: isUnsaved.withLock { $0 } ? .seconds(5) : nil)
            let began = MonotonicClock.now
            // A large state takes at most a fifth of a core.
            if saveNews(isLast: false) { pause.wait(for: max(.milliseconds(200), (MonotonicClock.now - began) * 4)) }
        }
    }

    /// - Returns: Whether there were any.
    @discardableResult
    private func saveNews(isLast: Bool) -> Bool {
        isUnsaved.withLock { isUnsaved in
            let reconciler: Reconciler? = state.withLock { state in
                guard state.reconciler.isUnsaved || isUnsaved, isLast || !state.isStopped else { return nil }
                state.reconciler.isUnsaved = false
                return state.reconciler
            }
            guard let reconciler else { return false }
            if let alerts = state.withLock({ $0.reconciler.shared(at: present) }),
                let json = try? WireJSON.encode(alerts)
            {
                share?(json)
            }
            do {
                try file?.write(reconciler.saved.bytes)
                isUnsaved = false
            } catch {
                if !isUnsaved { log("\(error); notifications go on, and a restart may repeat some", true) }
                isUnsaved = true
            }
            return true
        }
    }
}

/// Wakes one thread. Rings do not add up.
private final class Bell: Sendable {
    private let semaphore = DispatchSemaphore(value: 0)
    private let isRinging = Atomic(false)

    func ring() { if !isRinging.exchange(true, ordering: .acquiringAndReleasing) { semaphore.signal() } }

    /// - Parameter time: Nil waits for a ring alone.
    func wait(for time: Duration?) {
        let end: DispatchTime = time.map { .now() + .nanoseconds(Int(max(0, $0.nanoseconds))) } ?? .distantFuture
        if semaphore.wait(timeout: end) == .success { isRinging.store(false, ordering: .releasing) }
    }
}
