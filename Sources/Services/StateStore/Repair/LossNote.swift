import PhiAccrual
import PhiDurableFiles
import PhiEvents
import PhiPlatform

/// The file `lost` in a state folder, with a line for each thing that damage has cost. It is a problem until a person deletes the file.
///
/// It is written before the damage is repaired, so no restart can hide the loss.
package struct LossNote: Sendable {
    static let everything = "all nodes and jobs, tuned policies, pauses, and the history"
    static let lastChanges = "the last events and changes before the detector stopped"

    private static let maxLines = 20
    /// People may write anything into the file, and its text goes into each status. Both limits are in bytes.
    private static let maxSize = 64 << 10
    private static let maxLineSize = 2000

    private let file: DurableFile

    package init(in folder: String) { file = DurableFile(path: folder + "/lost", layout: .text) }

    /// One sentence without a full stop; nil if nothing is lost.
    package var problem: String? {
        let lines = lines
        guard !lines.isEmpty else { return nil }
        // The advice comes first, because an alert cuts a long sentence.
        return
            "the state store was damaged, and Phi has kept what it could read. Restore a backup, or delete "
            + "\(file.path.escapingControls) to end this alert. Lost: "
            + lines.joined(separator: "; ").escapingControls
    }

    private var lines: [String] {
        let bytes = ReadableFile(path: file.path)?.bytes(upTo: Self.maxSize) ?? []
        let all = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        let filled = all.map { String($0).trimmedSetting }.filter { !$0.isEmpty }
        return filled.prefix(Self.maxLines).map { $0.cut(to: Self.maxLineSize) }
    }

    func add(_ losses: [String]) throws(StoreError) {
        let known = lines
        let all = known + losses.filter { !known.contains($0) }
        guard all != known else { return }
        do { try file.write(Array(all.suffix(Self.maxLines).map { $0 + "\n" }.joined().utf8)) } catch {
            throw .lost(file: file.path, reason: "\(error)")
        }
    }

    func remove() { unlink(file.path) }
}
