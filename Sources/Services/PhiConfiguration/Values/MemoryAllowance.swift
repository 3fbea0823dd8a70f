import PhiPlatformFoundation

/// The memory that a process may use, and how many nodes or connections fit into it.
///
/// At a limit, a detector drops dead nodes and sends an alert. Without memory, it is killed, and is killed again after its restart.
package struct MemoryAllowance: Sendable {
    package static let ofProcess = MemoryAllowance(ofMachine: Int(clamping: ProcessInfo.processInfo.physicalMemory)) {
        try? String(contentsOfFile: $0, encoding: .utf8)
    }

    /// An idle detector, in bytes. The figures are those of docs/explanation/performance.md.
    private static let bytesOfDetector = 64_000_000
    /// At the peak of a restart.
    private static let bytesPerNode = 3_700
    /// With keys, once libzmq's queue has grown.
    private static let bytesPerConnection = 70_000
    private static let maxNodes = 1_000_000

    package let bytes: Int

    /// The lowest limit of the process's control groups and their parents, in either version of cgroups.
    /// - Parameter read: Returns the text of a file; nil if there is none.
    package init(ofMachine machine: Int, read: (String) -> String?) {
        var limits = [machine]
        for line in (read("/proc/self/cgroup") ?? "").split(separator: "\n") {
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3, fields[1].isEmpty || fields[1] == "memory" else { continue }
            let root = fields[1].isEmpty ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"
            let file = fields[1].isEmpty ? "memory.max" : "memory.limit_in_bytes"
            // A container may see its own group as the root.
            let folders = fields[2].split(separator: "/").map(String.init)
            for depth in 0...folders.count {
                let text = read(([root] + folders.prefix(depth) + [file]).joined(separator: "/"))
                if let limit = text.flatMap({ Int($0.prefix(while: \.isNumber)) }) { limits.append(limit) }
            }
        }
        bytes = limits.min() ?? machine
    }

    package var nodes: Int { min(Self.maxNodes, max(1, spare / Self.bytesPerNode)) }
    package var connections: Int { max(1, spare / Self.bytesPerConnection) }

    private var spare: Int { max(bytes - Self.bytesOfDetector, bytes / 4) }
}
