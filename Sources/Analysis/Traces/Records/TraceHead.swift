/// The first lines of a file, by which its format is recognised.
struct TraceHead {
    static let maxLines = 200
    static let maxBytes = 4 << 20

    /// In UTF-8, without line ends. Empty lines are included.
    var lines: [[UInt8]] = []
}
