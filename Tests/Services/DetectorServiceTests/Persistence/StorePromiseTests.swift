import Foundation
import PhiAccrual
import PhiClient
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService
@testable import PhiStateStore

/// What Phi has acknowledged or shown is there after any restart, or a person is told what is lost. And no person is told of a loss
/// without damage. The judge is a detector that never stopped, and that has seen only what a restored backup had seen.
@Suite struct `A detector with a state store` {
    @Test(arguments: seeds(6, quickly: 2)) func `shows what one that never stopped shows`(seed: UInt64) async throws {
        try await StoredHistory(seed: seed).run()
    }

    @Test(Soak.store.trait) func `does so in many histories`() async throws {
        try #require(SmallDisk.mayMount || !Soak.isFull, "the full form fills a disk of its own, which needs root")
        let seed = try Soak.store.seed(short: 100)
        for number in 0..<UInt64(Soak.isFull ? 1000 : inFull(20, quickly: 6)) {
            // Each failure is recorded with its seed.
            do { try await StoredHistory(seed: seed &+ number).run() } catch is ExpectationFailedError {}
        }
    }
}

private final class StoredHistory {
    private enum Fault: CaseIterable {
        case stop, kill, powerFailure, restore, fullDisk, startOnFullDisk, damageWhileStopped, damageWhileRunning
    }

    private var random: SplitMix64
    private var generator = StepGenerator()
    private let folder: Folder
    /// Nil without the right to mount one. The disk is then never full. A backup needs 32 MiB of free space.
    private let disk = SmallDisk.mayMount ? SmallDisk(mebibytes: 48) : nil
    private var isDiskFull = false
    private let state: String
    private let world: StoredWorld
    private var judge: StoredWorld
    /// From when on the past must stay as it is. A person has been told if some of the history before that is lost.
    private var start: Timestamp
    private var steps: [WorldStep] = []
    private var story: [String]
    /// How many of the steps the backup has seen.
    private var backedUp: Int?
    /// The stints of a forgotten node before that are only estimated.
    private var everForgotten: Set<String> = []
    /// Whether damage has cost something on which later steps depend.
    private var isOver = false

    private var store: StateStore? { world.service.monitor.store?.store }
    private var backupFile: String { folder.path + "/backup" }
    private var context: Comment { "\(story.joined(separator: "\n"))" }

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        folder = try Folder()
        state = (disk?.path ?? folder.path) + "/state"
        world = try StoredWorld(state: state)
        judge = try StoredWorld(state: nil)
        start = world.time
        story = ["seed \(seed)"]
    }

    func run() async throws {
        try await takeSteps(4...8)
        for _ in 0..<4 where !isOver {
            let fault = Fault.allCases[.random(in: Fault.allCases.indices, using: &random)]
            story.append("\(fault)")
            let end = world.time
            let past = try world.watchedSeconds(from: start, to: end)
            let keepsPast = try await suffer(fault)
            guard !isOver else { break }
            try await compare()
            if keepsPast { try comparePast(past, until: end) }
            try await takeSteps(0...4)
        }
        world.service.stop()
    }

    @discardableResult
    private func takeSteps(_ counts: ClosedRange<Int>) async throws -> [JSONValue] {
        var answers: [JSONValue] = []
        for _ in 0..<Int.random(in: counts, using: &random) {
            let step = try generator.next(using: &random)
            steps.append(step)
            story.append("  \(step)".cut(to: 260))
            let before = try judge.view().verdicts.keys
            let answer = try await world.perform(step)
            let expected = try await judge.perform(step)
            try #require((answer == nil) == (expected == nil), context)
            everForgotten.formUnion(Set(before).subtracting(try judge.view().verdicts.keys))
            if let answer { answers.append(answer) }
            // The store's own thread does this once a second.
            if Bool.random(using: &random) { try? store?.checkpoint() }
            if backedUp == nil, !isDiskFull, Int.random(in: 0..<4, using: &random) == 0 { try backUp() }
        }
        return answers
    }

    // MARK: Faults

    /// - Returns: Whether the past must be as it was.
    private func suffer(_ fault: Fault) async throws -> Bool {
        switch fault {
        case .stop: try world.restart()
        case .kill: try kill()
        case .powerFailure: try kill { try self.changeBoot() }
        case .restore:
            if backedUp == nil {
                try backUp()
                try await takeSteps(1...3)
            }
            try await restore(steps: #require(backedUp))
            return false
        case .fullDisk, .startOnFullDisk: try await fillDisk(beforeStart: fault == .startOnFullDisk)
        case .damageWhileStopped:
            try world.restart { try damagePage() }
            return try judgeDamage()
        case .damageWhileRunning:
            try storePages()
            try store?.checkpointAll()
            try store?.perform { try $0.emptyLog() }
            try damagePage()
            // A backup either is refused, or can be restored.
            let isRefused = (try? backUp()) == nil
            #expect(isRefused == (store?.loss != nil), context)
            if !isRefused {
                #expect(throws: Never.self, context) {
                    try Backup.restore(backupFile, into: folder.path + "/trial", at: 1)
                }
            }
            world.service.retryStore()
            try storePages()
            try world.restart()
            // A detector that repairs its state store while it runs still knows its tunings.
            if isRefused { #expect(try world.view().tunings == judge.view().tunings, context) }
            return try judgeDamage()
        }
        return true
    }

    private var files: [String] { ["phi.sqlite", "phi.sqlite-wal", "phi.sqlite-events", "complete"] }

    /// Undoes all that the orderly stop writes.
    private func kill(then action: () throws -> Void = {}) throws {
        let store = try #require(store)
        let contents = store.database.withLock { _ in
            files.map { FileManager.default.contents(atPath: "\(state)/\($0)") }
        }
        _ = consume store
        try world.restart {
            for (name, bytes) in zip(files, contents) {
                unlink("\(state)/\(name)")
                try bytes?.write(to: URL(fileURLWithPath: "\(state)/\(name)"))
            }
            try action()
        }
    }

    private func changeBoot() throws {
        let database = try Database(path: state + "/phi.sqlite")
        var header = try #require(try database.logHeader())
        header.boot = "an earlier one"
        try database.put(header, into: "meta")
    }

    private func storePages() throws {
        try world.stage.run(for: .milliseconds(30))
        while let store, store.pendingPages > 0 { try store.storeNextPage() }
    }

    private func backUp() throws {
        try storePages()
        let file = try Backup.make(of: #require(store))
        try Data(file.bytes(upTo: file.size) ?? []).write(to: URL(fileURLWithPath: backupFile))
        backedUp = steps.count
        story.append("  backup")
    }

    private func restore(steps count: Int) async throws {
        let losesFolder = Bool.random(using: &random)
        try world.restart {
            if losesFolder { try FileManager.default.removeItem(atPath: state) }
            _ = try Backup.restore(backupFile, into: state, at: 1)
        }
        steps.removeLast(steps.count - count)
        judge = try StoredWorld(state: nil)
        for step in steps { try await judge.perform(step) }
    }

    private func fillDisk(beforeStart: Bool) async throws {
        guard let disk else { return }
        if beforeStart { try world.restart { disk.fill() } } else { disk.fill() }
        isDiskFull = true
        for case .object(let answer) in try await takeSteps(1...4) where beforeStart {
            #expect(answer["persisted"] == .bool(false), context)
        }
        try await compare()
        disk.makeRoom()
        isDiskFull = false
        // An operator may also restart the detector at once.
        if Bool.random(using: &random) { world.service.retryStore() } else { try world.restart() }
        try storePages()
        try #require(world.service.monitor.hasLostStore == false, context)
    }

    private func damagePage() throws {
        let path = state + "/phi.sqlite"
        // Another descriptor would take SQLite's locks with it when it closes. No other process needs them here.
        let file = try FileHandle(forUpdating: URL(fileURLWithPath: path))
        let page = UInt64.random(in: 0..<(try file.seekToEnd()) / 4096, using: &random)
        let isWholePage = Bool.random(using: &random)
        story.append("  page \(page), \(isWholePage ? "all of it" : "its end")")
        try file.seek(toOffset: page * 4096 + (isWholePage ? 0 : 4080))
        try file.write(contentsOf: Data(count: isWholePage ? 4096 : 16))
        try file.close()
    }

    // MARK: The judge

    /// Whatever differs from the judge must be named in a problem and in an incident.
    /// - Returns: Whether the past must be as it was.
    private func judgeDamage() throws -> Bool {
        // A second restart must not hide the loss.
        if Bool.random(using: &random) { try kill() }
        guard let problem = try storeProblem() else { return true }
        story.append("  \(problem)")
        try world.stage.run(for: .milliseconds(1100))
        let incidents: IncidentsAnswer = try world.ask(.incidents)
        #expect(incidents.open.contains { $0.summary.hasSuffix(problem.dropFirst()) }, context)
        func names(_ words: String...) -> Bool { words.contains { problem.contains($0) } }
        let shown = try world.view()
        let expected = try judge.view()
        if !names("policies") { #expect(shown.tunings == expected.tunings, context) }
        if !names("all nodes", "first watched", "learned") {
            #expect(shown.verdicts == expected.verdicts && shown.labels == expected.labels, context)
            if !names("pauses") { #expect(shown.pauses == expected.pauses, context) }
        }
        if names("history") { start = world.time }
        isOver = names("policies", "nodes", "learned about web", "learned about jobs", "pauses")
        try FileManager.default.removeItem(atPath: state + "/lost")
        try world.stage.run(for: .milliseconds(1100))
        return false
    }

    private func storeProblem() throws -> String? {
        let status: StatusAnswer = try world.ask(.detector(.status))
        return status.problems?.first { $0.kind == "store" && $0.text.contains("was damaged") }?.text
    }

    private func compare() async throws {
        // After a start, no one is suspected until the nodes have had time to reconnect.
        if try world.view() != judge.view() { try world.stage.run(for: .seconds(6)) }
        let shown = try world.view()
        let expected = try judge.view()
        try #require(shown.verdicts == expected.verdicts, context)
        try #require(shown.labels == expected.labels, context)
        try #require(shown.pauses == expected.pauses, context)
        try #require(shown.tunings == expected.tunings, context)
        let snapshots = (try await world.snapshot(), try await judge.snapshot())
        try #require(snapshots.0 == snapshots.1, context)
        try #require(try storeProblem() == nil, context)
    }

    private func comparePast(_ before: [String: Double], until end: Timestamp) throws {
        let after = try world.watchedSeconds(from: start, to: end)
        for (node, seconds) in before where !everForgotten.contains(node) {
            try #require(abs(after[node, default: 0] - seconds) < 0.01, "\(node): \(after) \(before)\n\(context)")
        }
    }
}
