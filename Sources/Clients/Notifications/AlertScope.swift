import PhiDurableFiles
import PhiEvents
import PhiPlatform

/// The name of an installation in the keys of its alerts. Senders share an alert only if they have the same scope.
///
/// `incidents.scope` replaces the names that are made here. No scope is empty.
package enum AlertScope {
    /// The scope of a detector: its host, and digits that no other detector has, not even on a clone of its machine.
    ///
    /// - Parameters:
    ///   - endpoints: What it has bound. No two running processes have the same in one network.
    ///   - folder: Its state folder, which keeps the first scope over reboots and moves.
    ///   - warn: Is told if the folder has a scope that cannot be used.
    package static func ofDetector(at endpoints: [String], folder: String?, warn: (String) -> Void) -> String {
        let file = folder.map { DurableFile(path: "\($0)/scope", layout: .text) }
        if let stored = file.flatMap(read) { return stored }
        let host = String(decoding: Machine.name.utf8.prefix(40), as: UTF8.self)
        let name =
            "\(NodeIdentity.invalidity(ofName: host) == nil ? host : "phi")-\(digits(Machine.identity + endpoints))"
        guard let file else { return name }
        if (try? file.read()) != nil {
            warn("the file 'scope' in the state directory is damaged, so new alerts have the scope \(name)")
        }
        write(name, to: file)
        return name
    }

    /// The scope of the subscribers of one detector or of a quorum. It is the same for all of them, in any order of the detectors.
    package static func ofSubscribers(to scopes: [String]) -> String {
        let distinct = Set(scopes).sorted()
        return distinct.count == 1 && !distinct[0].isEmpty ? distinct[0] : "quorum-\(digits(distinct))"
    }

    /// Stands in for the scope of a detector that has not said its own.
    ///
    /// - Parameter isLocal: Whether the address means another detector on each machine.
    package static func ofUnknownDetector(at address: String, isLocal: Bool) -> String {
        "detector-\(digits([address] + (isLocal ? Machine.identity : [])))"
    }

    /// - Parameter id: Two clusters may have the same name, and each has a random id.
    package static func ofCluster(_ name: String, id: String) -> String { "\(name)-\(digits([id]))" }

    /// Nil if the file is missing or damaged.
    package static func read(_ file: DurableFile) -> String? {
        guard let bytes = try? file.read() else { return nil }
        let line = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).first.map {
            String($0).trimmedSetting
        }
        return line.flatMap { (1...200).contains($0.utf8.count) && $0.escapingControls == $0 ? $0 : nil }
    }

    /// If this fails, the scope may be another one after a reboot. Open alerts keep their keys even then.
    package static func write(_ scope: String, to file: DurableFile) { try? file.write(Array("\(scope)\n".utf8)) }

    private static func digits(_ parts: [String]) -> Substring { fingerprint(parts).prefix(10) }
}
