import ArgumentParser
import PhiBasics
import PhiPlatformFoundation

/// The variables that commands read without a configuration. A detector checks those of its configuration itself.
private let variablesOfClients = [
    "PHI_HEARTBEATS", "PHI_EVENTS", "PHI_CONTROL", "PHI_INVITATION", "PHI_KEY", "PHI_SERVER_KEY", "PHI_ROLES",
    "PHI_INSECURE", "PHI_STATE",
]

extension ParsableCommand {
    /// A sentence for each variable that nearly has the name of one that this command reads. Its help names all that it reads.
    static var misspeltVariables: [String] {
        ProcessInfo.processInfo.environment.filter { !$0.value.isEmpty }.keys.sorted().compactMap { name in
            guard let meant = name.variableMeant(among: variablesOfClients), helpMessage().contains(meant) else {
                return nil
            }
            return "unknown environment variable \"\(name.escapingControls)\": write \(meant), or unset it"
        }
    }
}
