import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiEventLoop
import PhiEvents
import PhiPlatform
import PhiRoles
import PhiStateStore

struct RestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Put a file of 'phi backup' into a state directory.",
        discussion: """
            Stop the detector first. Afterwards, the files must belong to the user that the detector runs as. The directory is created if it \
            does not exist. A state store that is already there is moved aside.

            At its next start, the detector begins a new event log, so subscribers take a snapshot and miss no node that is down.

            Example: phi restore /srv/backups/phi.backup
            """)

    @Argument(help: "The file that 'phi backup' wrote.")
    var file: String
    @OptionGroup var location: StateOption

    private struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    func run() throws {
        let state = try location.folder { FileStatus(of: $0) != nil }
        let restoration: Backup.Restoration
        let advice: [String]
        do {
            restoration = try Backup.restore(file, into: state, at: UInt64(max(0, WallClock.now / 1_000_000)))
            let archive = try restoration.access.map { try WireJSON.decode(AccessArchive.self, from: $0) }
            advice =
                try archive?.restore(into: KeyFolder(inState: state))
                ?? [
                    "The backup knows of no keys. If machines have joined the detector, it also needs its directory 'keys'."
                ]
        } catch {
            throw Failure(description: "cannot restore \(file.escapingControls): \(error)")
        }
        Console.print("Restored \(file.escapingControls) into \(state.escapingControls).")
        for sentence in advice { Console.print(sentence.escapingControls) }
        if let former = restoration.formerDatabase {
            Console.print("The earlier state store is now \(former.escapingControls).")
        }
        Console.print(
            restoration.hasKeptAlerts
                ? "The directory still knew which alerts are open, so the detector will end each of them in time."
                : "The detector does not know of alerts that opened after the backup. In PagerDuty, resolve them by hand."
        )
    }
}
