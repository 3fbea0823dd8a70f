/// The instants that some sentences name. They are in UTC there, because all observers must write the same sentences. This list lets
/// a receiver write them in its own zone.
///
/// It is neither stored nor published, because an observer describes its open incidents again after each start. So it makes no
/// difference between two incidents.
package struct NamedTimes: Hashable, Sendable {
    package var all: [Timestamp]

    package init(_ all: [Timestamp] = []) { self.all = all }

    package static func == (a: NamedTimes, b: NamedTimes) -> Bool { true }
    package func hash(into hasher: inout Hasher) {}
}
