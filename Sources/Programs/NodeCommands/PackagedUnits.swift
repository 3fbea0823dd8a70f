import PhiChildProcesses
import PhiPlatform

/// The systemd units of the packages that read the machine's invitation, once at their start.
enum PackagedUnits {
    private static let names = ["phi-beat@", "phi-probe", "phi-watch"]

    static var hasAgent: Bool { isInstalled(names[0]) }

    private static func isInstalled(_ name: String) -> Bool {
        FileStatus(of: "/run/systemd/system") != nil && FileStatus(of: "/lib/systemd/system/\(name).service") != nil
    }

    /// - Returns: What to tell the user; nil if the machine has no such units.
    static func restartUsersOfInvitation() -> String? {
        let units = names.filter(isInstalled).map { $0.replacing("@", with: "@*") + ".service" }
        guard !units.isEmpty else { return nil }
        // A script that joins during the boot must not wait for units that come after it.
        let ending = TimedCommand(["systemctl", "try-restart", "--no-block"] + units, timeLimit: .seconds(60)).run()
        let list = units.joined(separator: ", ")
        return ending.isGood
            ? "If \(list) ran before, systemd now restarts \(units.count == 1 ? "it" : "them")."
            : "systemctl \(ending), so restart these units yourself: \(list)."
    }
}
