import PhiArrivals
import PhiCivilTime

/// What the user says about a trace. Each value overrides a guess.
///
/// A column is given by its name, or by its number from 1. `none` says that the trace has no such column.
package struct TraceOptions: Sendable {
    /// The unit of times that are numbers.
    package var unit: TimeUnit?
    /// One column, or that of the date and that of the time of day with a comma between them.
    package var timeColumn: String?
    /// One column, or several with commas between them; `headers` or `headers:web,db` if each column is a node.
    package var nodeColumn: String?
    package var sequenceColumn: String?
    package var statusColumn: String?
    /// The statuses that mean success, in any case; every other status is a failure. `*` at the end of one stands for any text.
    /// Empty: Phi's own vocabulary decides.
    package var successValues: [String]
    package var timeFormat: TimeFormat?
    /// That of times without an offset; nil: UTC.
    package var zone: CivilZone?
    /// The text of a `TracePattern`.
    package var pattern: String?
    /// What the user has typed. A message adds options to it.
    package var command = "phi replay FILE"
    /// When the file was last changed, in Unix seconds. It gives a year to times without one.
    var modified: Int64 = 0

    package init(
        unit: TimeUnit? = nil, timeColumn: String? = nil, nodeColumn: String? = nil, sequenceColumn: String? = nil,
        statusColumn: String? = nil, successValues: [String] = [], timeFormat: TimeFormat? = nil,
        zone: CivilZone? = nil, pattern: String? = nil
    ) {
        self.pattern = pattern
        (self.unit, self.timeFormat, self.zone) = (unit, timeFormat, zone)
        (self.timeColumn, self.nodeColumn) = (timeColumn, nodeColumn)
        (self.sequenceColumn, self.statusColumn) = (sequenceColumn, statusColumn)
        self.successValues = successValues
    }

    var notation: TimeNotation { TimeNotation(format: timeFormat, zone: zone, now: modified) }

    /// The first option that is set, as it is typed.
    package var firstOption: String? {
        columnOption ?? unit.map { _ in "--unit" } ?? timeFormat.map { _ in "--time-format" }
            ?? zone.map { _ in "--timezone" } ?? pattern.map { _ in "--pattern" }
    }

    /// The first column that an option names.
    var namedColumn: String? {
        [timeColumn, nodeColumn, sequenceColumn, statusColumn].compactMap(\.self).first { $0 != "none" }
    }

    /// The first option that needs columns, as it is typed.
    var columnOption: String? {
        let options = [
            ("time", timeColumn), ("node", nodeColumn), ("sequence", sequenceColumn), ("status", statusColumn),
        ]
        if let named = options.first(where: { $0.1 != nil }) { return "--\(named.0)-column" }
        return successValues.isEmpty ? nil : "--success-values"
    }
}
