import Foundation
import PhiAccrual
import PhiEvents
import PhiStateStore
import PhiTestSupport
import Testing

/// Whatever happens to the files of a state folder, the service starts with all events, or with a new log and a reason, or refuses
/// with a reason. It never continues an epoch without some of its events.
@Suite struct `After corruption of a state folder` {
    private static let count = Soak.isFull ? 1000 : 60

    /// A folder after SIGKILL: with events in the tables and in the journal, in some proportion.
    private func killed(using random: inout SplitMix64) throws -> (folder: Scratch, older: Scratch, last: UInt64) {
        let scratch = Scratch()
        let store = try scratch.open().store
        var last: UInt64 = 0
        func append(_ count: Int) throws {
            for _ in 0..<count {
                let size = UInt64.random(in: 1...9, using: &random)
                try store.append((last + 1...last + size).map { .transition($0, of: "n\($0 % 50)") })
                last += size
                if Int.random(in: 0..<4, using: &random) == 0 { try store.checkpoint() }
            }
        }
        try append(40)
        let older = try scratch.killed()
        try append(40)
        if Bool.random(using: &random) { try store.checkpointAll() }
        return try withExtendedLifetime(store) { (try scratch.killed(), older, last) }
    }

    /// Flips bits, truncates, fills with zeros, deletes, or replaces one file by an older copy. Returns what it did.
    private func corrupt(_ folder: Scratch, _ older: Scratch, using random: inout SplitMix64) throws -> String {
        let name = folder.names.filter { $0 != "lock" }.randomElement(using: &random) ?? ""
        let file = URL(fileURLWithPath: "\(folder.path)/\(name)")
        var bytes = Array(try Data(contentsOf: file))
        let kind = ["flip", "truncate", "zeros", "delete", "old copy"].randomElement(using: &random) ?? ""
        switch kind {
        case "delete":
            try FileManager.default.removeItem(at: file)
            return "\(name): \(kind)"
        case "old copy":
            guard let old = try? Data(contentsOf: URL(fileURLWithPath: "\(older.path)/\(name)")) else { break }
            bytes = Array(old)
        case "truncate": bytes.removeLast(Int.random(in: 0...bytes.count, using: &random))
        default:
            guard !bytes.isEmpty else { break }
            for _ in 0..<Int.random(in: 1...20, using: &random) {
                let place = Int.random(in: 0..<bytes.count, using: &random)
                if kind == "flip" {
                    bytes[place] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                } else {
                    for index in place..<min(bytes.count, place + 512) { bytes[index] = 0 }
                }
            }
        }
        try Data(bytes).write(to: file)
        return "\(name): \(kind)"
    }

    @Test(Soak.corruption.trait) func `no epoch goes on without some of its events`() throws {
        let seed = try Soak.corruption.seed()
        var outcomes: [String: Int] = [:]
        for number in 0..<UInt64(Self.count) {
            var random = SplitMix64(seed: seed &+ number)
            let (folder, older, last) = try killed(using: &random)
            let what = try corrupt(folder, older, using: &random)
            do {
                let (store, found) = try folder.open(at: 5000)
                let isSame = found.epoch == 1000
                #expect(
                    isSame ? found.lastSequence == last : found.lastSequence == 0 && !found.warnings.isEmpty,
                    "seed \(seed &+ number), \(what): event \(found.lastSequence) of \(last), \(found.warnings)")
                try store.append([.transition(found.lastSequence + 1)])
                outcomes[isSame ? "whole" : "new log, with a reason", default: 0] += 1
            } catch let error as StoreError {
                #expect(!error.description.isEmpty)
                outcomes["refused, with a reason", default: 0] += 1
            }
        }
        print("outcomes of \(Self.count) corruptions: \(outcomes.sorted { $0.key < $1.key })")
        #expect(outcomes.values.reduce(0, +) == Self.count)
    }
}
