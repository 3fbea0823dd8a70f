import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiPlatformFoundation
import PhiReceivingService
import PhiRequests
import PhiRoles
import PhiStateStore
import Synchronization

/// Makes a backup of the state folder on another thread, and hands it out in parts. There is one at a time.
final class BackupSource: Sendable {
    private struct Copy {
        let id: Timestamp
        /// Nil while it is being made.
        var file: Result<ReadableFile, ControlError>?
        var lastUse: Instant
    }
    private let clock: LoopClock
    private let access: AccessControl
    private let current = Mutex<Copy?>(nil)
    private let thread = BackgroundThread()

    /// In bytes. Reading and encoding so many delays events by about a millisecond.
    private static let partSize = 256 << 10
    /// A copy that no client has asked for in this time is deleted.
    static let timeUnused: Duration = .seconds(30)
    /// After this time, a new backup may take its place, because its client was probably interrupted.
    private static let timeAbandoned: Duration = .seconds(3)

    init(clock: LoopClock, access: AccessControl) {
        self.clock = clock
        self.access = access
    }

    /// - Parameter id: Nil begins a new copy.
    func answer(copy id: Timestamp?, from offset: Int, of writer: StoreWriter?, journal: StoreWriter? = nil)
        throws(ControlError) -> BackupAnswer
    {
        guard let id else { return try begin(with: writer, journal: journal) }
        return try current.withLock { current throws(ControlError) in
            guard current?.id == id else {
                throw ControlError(
                    .gone, "the detector no longer has this backup, perhaps because it restarted: begin again")
            }
            current?.lastUse = clock.now
            guard let made = current?.file else { return BackupAnswer(from: id) }
            let part = made.flatMap { Self.part(of: $0, copy: id, from: offset) }
            let answer = try? part.get()
            if offset >= (answer?.size ?? 0) - Self.partSize { current = nil }
            return try part.get()
        }
    }

    func dropUnusedCopy(at now: Instant, after time: Duration = timeUnused) {
        current.withLock { if let copy = $0, copy.file != nil, now - copy.lastUse > time { $0 = nil } }
    }

    private func begin(with writer: StoreWriter?, journal: StoreWriter?) throws(ControlError) -> BackupAnswer {
        guard let writer else {
            throw ControlError(.refused, "the detector has no state to back up, because it runs with --state none")
        }
        if let loss = writer.loss ?? journal?.loss { throw Self.refusal(loss) }
        dropUnusedCopy(at: clock.now, after: Self.timeAbandoned)
        guard let store = writer.store, current.withLock({ $0 == nil }) else {
            throw ControlError(.busy, "another backup is being made: try again in a minute")
        }
        let id = Timestamp(unixNanoseconds: WallClock.now)
        current.withLock { $0 = Copy(id: id, lastUse: clock.now) }
        do throws(ControlError) {
            try thread.run { [access, journal = journal?.store] in
                Result {
                    let archive = try AccessArchive(of: access.settings, senders: access.senders.stored)
                    return try Backup.make(of: store, journal: journal, access: archive.map { try WireJSON.encode($0) })
                }.mapError(Self.refusal)
            } then: { [self] file in
                current.withLock { $0 = Copy(id: id, file: file, lastUse: clock.now) }
            }
        } catch {
            current.withLock { $0 = nil }
            throw error
        }
        var answer = BackupAnswer(from: id)
        answer.key = access.listenFingerprint
        answer.keyFile = access.settings.fileOfMainKey
        return answer
    }

    private static func part(of file: ReadableFile, copy id: Timestamp, from offset: Int) -> Result<
        BackupAnswer, ControlError
    > {
        guard let bytes = file.bytes(at: offset, upTo: partSize) else {
            return .failure(ControlError(.refused, "cannot read the backup: \(lastErrorText)"))
        }
        return .success(BackupAnswer(from: id, size: file.size, data: Data(bytes).base64EncodedString()))
    }

    private static func refusal(_ error: any Error) -> ControlError {
        ControlError(.refused, "cannot make a backup: \(error)")
    }
}
