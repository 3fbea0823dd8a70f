import PhiIncidents
import PhiNotifications

/// What `phi watch --notify` uses of a configuration file. The file may be that of a detector.
package struct NotifyFile: Hashable, Sendable {
    package let receivers: [Receiver]
    package let incidents: IncidentSettings
    /// The URL of a detector's live page; nil unless the file names one.
    package let page: String?
    /// The state folder.
    package let state: String?
    package let warnings: [String]

    /// Checks each key by itself, since the levels are those of another process.
    /// - Parameter name: The file's name in messages.
    /// - Throws: All mistakes.
    package init(_ contents: [UInt8], named name: String) throws(InvalidConfiguration) {
        var builder = ConfigurationBuilder()
        builder.parse(contents, named: name)
        if builder.problems.isEmpty, builder.configuration.notify.isEmpty {
            builder.report(
                builder.locations["notify"] ?? .line(1, of: name),
                "the file has no receiver: add, for example, notify: [{alertmanager: 'http://localhost:9093'}]")
        }
        guard builder.problems.isEmpty else { throw InvalidConfiguration(builder.problems) }
        (receivers, incidents) = (builder.configuration.notify, builder.configuration.incidents)
        page = builder.configuration.externalURL.resolved(servingAt: nil)
        state = builder.configuration.state
        warnings = builder.notationWarnings
    }
}
