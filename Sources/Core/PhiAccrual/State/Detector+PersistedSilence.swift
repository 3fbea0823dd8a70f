import BinaryCoding

extension Detector {
    /// For how long a node had been silent when it was persisted, in nanoseconds; 0 if the bytes do not say it. With the node's
    /// last arrival, that is a sign of life of a detector that heard no node before it was killed.
    package static func persistedSilence(in bytes: [UInt8], of version: String) -> Int64 {
        guard let layout = layout(of: version), layout >= StateLayout.countdowns else { return 0 }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        return (try? Countdown(from: &reader))?.silence ?? 0
    }
}
