import PhiIncidents
import PhiNotifications

/// What `phi watch --notify` uses of a configuration file. The file may be that of a detector.
package struct NotifyFile: Hashable, Sendable {
    package let receivers: [Receiver]
    package let incidents: IncidentSettings
    /// The URL of a detector's live page; nil unless the file names one.
    package let page: String?
    /// Whether the file has the key `state`.
    package let statesFolder: Bool
    /// The state folder that the file names.
    package let state: String?

    /// Checks each key by itself, since the levels are those of another process.
    /// - Throws: All mistakes.
    package init(_ arguments: [NotifyArgument]) throws(InvalidConfiguration) {
        var builder = ConfigurationBuilder()
        for argument in arguments { builder.parse(argument) }
        guard builder.problems.isEmpty else { throw InvalidConfiguration(builder.problems) }
        (receivers, incidents) = (builder.configuration.notify, builder.configuration.incidents)
        page = builder.configuration.externalURL.resolved(servingAt: nil)
        statesFolder = builder.locations["state"] != nil
        state = builder.configuration.state
    }
}
