/// The number that a node raises to show that it is up. A greater counter is newer.
///
/// Source: van Renesse, Minsky and Hayden, “A gossip-style failure detection service”, Middleware 1998; Cassandra's names.
package struct HeartbeatCounter: Hashable, Comparable, Sendable {
    /// Number of the node's start: Unix time in seconds, or more if an earlier life had a greater one.
    package var generation: UInt32
    /// How often the node raised its counter since then; at least 1.
    package var version: UInt32

    package init(generation: UInt32, version: UInt32) { (self.generation, self.version) = (generation, version) }

    /// The last counter of a generation. No older one undoes it.
    package static func goodbye(of generation: UInt32) -> Self { Self(generation: generation, version: .max) }
    package var isGoodbye: Bool { version == .max }

    package static func < (a: Self, b: Self) -> Bool {
        a.generation == b.generation ? a.version < b.version : a.generation < b.generation
    }
}
