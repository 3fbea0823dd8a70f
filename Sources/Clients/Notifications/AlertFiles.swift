import PhiDurableFiles

/// The files in which open incidents, and what receivers have acknowledged, outlast a restart.
package struct AlertFiles: Sendable {
    let incidents: DurableFile
    let ledgers: DurableFile

    /// The arguments are paths.
    package init(incidents: String, ledgers: String) {
        self.incidents = DurableFile(path: incidents, layout: .twoCopies)
        self.ledgers = DurableFile(path: ledgers, layout: .twoCopies)
    }

    /// Nil if nothing was saved.
    func readIncidents() throws -> [UInt8]? { try incidents.read() ?? FormerWatchState(replacedBy: self)?.incidents }
    func readLedgers() throws -> [UInt8]? { try ledgers.read() ?? FormerWatchState(replacedBy: self)?.ledgers }
}
