import ArgumentParser
import Logging
import PhiCommandSupport
import PhiPlatform
import PhiReceivingService
import PhiRoles
import PhiZeroMQ
import UnixSignals

/// For the commands that receive heartbeats and have no configuration file.
struct RolesOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "With --key: directory with the file 'publishers', which lists the keys of nodes (default: PHI_ROLES).",
            valueName: "dir"))
    var roles: String?

    /// With a key, SIGHUP reads the role files from now on.
    /// - Parameter endpoints: Where heartbeats are received.
    func access(with keys: KeyOptions, at endpoints: [Endpoint], logger: Logger) async throws -> AccessControl {
        var settings = SecuritySettings()
        (settings.key, settings.roles) = (
            keys.keyFile, (roles ?? environmentValue("PHI_ROLES")).flatMap(Parsing.optionalPath)
        )
        settings.isInsecure = keys.isInsecure && settings.key == nil
        try endpoints.requireLocal(unless: settings.key != nil || settings.isInsecure)
        let access = try AccessControl(settings, logger: logger)
        guard settings.key != nil else { return access }
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        Task { for await _ in hangUps { access.reload() } }
        return access
    }
}
