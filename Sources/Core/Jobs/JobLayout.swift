/// The versions of a node's stored state in which the bytes of its job have changed. `StateLayout` lists all versions.
package enum JobLayout {
    /// Only `FormerJob` reads it.
    package static let first: UInt32 = 6
    /// A job has several open runs, each with its identifier.
    package static let runs: UInt32 = 10
    /// A job remembers the identifiers of the runs that have ended.
    static let finishedRuns: UInt32 = 13
}
