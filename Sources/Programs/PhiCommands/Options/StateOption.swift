import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiPlatform
import PhiPlatformFoundation

/// The option of commands that work on the files of a detector.
struct StateOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The detector's state directory (default: PHI_STATE, that of 'phi detect', or the package's /var/lib/phi).",
            valueName: "dir"))
    var state: String?

    /// The option as it was given, for advice that names a further command.
    var written: String { state.map { " --state \($0)" } ?? "" }

    /// - Parameter exists: Whether a directory has what the command needs.
    func folder(where exists: (String) -> Bool) throws -> String {
        if let stated = state ?? environmentValue("PHI_STATE") {
            guard stated.asSwitch != false else {
                throw ValidationError("this command needs a state directory: name one with --state DIR")
            }
            return stated.expandingHome
        }
        let heartbeats = environmentValue("PHI_HEARTBEATS").flatMap(EndpointList.init(argument:))?.endpoints ?? []
        return try StateHome(environment: ProcessInfo.processInfo.environment)
            .folderOfLocalDetector(heartbeats: heartbeats, exists: exists)
    }
}
