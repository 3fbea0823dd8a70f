import Logging
import PhiAccrual
import PhiRoles
import Synchronization

/// The `SenderBook` of a service, for all its threads, with its file and its last survey.
package final class KnownSenders: Sendable {
    private struct Pass {
        var revisions: [Int]
        var next = Instant(nanoseconds: .min)
        /// How many passes in a row were due as soon as their rest was over.
        var repeats = 0
    }
    /// Saving and surveying take longer with more nodes, and are then repeated less often.
    private static let restPerNode = Duration.microseconds(500)
    private static let maxRepeats = 120

    package let book: Mutex<SenderBook>
    private let state: String?
    private let logger: Logger
    private let saved = Mutex(Pass(revisions: [0]))
    private let surveyed = Mutex((pass: Pass(revisions: []), survey: Entrance.Survey()))

    init(inState state: String?, logger: Logger) {
        var book = SenderBook()
        do {
            if let state { try SenderBook.Stored.readPieces(inState: state) { book.restore($0) } }
        } catch {
            logger.warning("the detector learns anew which key each node uses: \(error)")
        }
        self.book = Mutex(book)
        self.state = state
        self.logger = logger
    }

    package var stored: SenderBook.Stored { book.withLock { $0 }.stored }

    /// - Parameter now: Nil saves the changes without a rest.
    package func save(at now: Instant?) {
        guard let state else { return }
        saved.withLock { pass in
            let revision = self.book.withLock { $0.revision }
            guard pass.revisions != [revision], now ?? pass.next >= pass.next else { return }
            let book = book.withLock { $0 }
            var rest = Self.restPerNode * book.records.count
            do {
                try book.write(inState: state)
                pass.revisions = [revision]
            } catch {
                logger.warning("cannot save which key each node uses: \(error)")
                rest = .seconds(60)
            }
            guard let now else { return }
            // A node that is heard through two relays changes its record all the time, which must not wear out the disk.
            pass.repeats = pass.next + .seconds(2) > now ? pass.repeats + 1 : 0
            pass.next = now + (pass.repeats > Self.maxRepeats ? max(rest, .seconds(300)) : rest)
        }
    }

    func survey(at entrance: Entrance, version: Int, now: Instant) -> Entrance.Survey {
        surveyed.withLock { last in
            let revisions = self.book.withLock { [$0.revision, $0.awaited.count, version] }
            guard revisions != last.pass.revisions, now >= last.pass.next else { return last.survey }
            let book = book.withLock { $0 }
            last = (
                Pass(revisions: revisions, next: now + Self.restPerNode * book.records.count), entrance.survey(book)
            )
            return last.survey
        }
    }
}
