import PhiConfiguration
import Testing

@Suite struct `The memory that a detector may use` {
    private static let machine = 16_000_000_000
    private static let unit = "/sys/fs/cgroup/system.slice/phi.service/memory.max"
    private static let slice = "/sys/fs/cgroup/system.slice/memory.max"

    @Test(arguments: [
        ("0::/system.slice/phi.service\n", [unit: "2147483648\n", slice: "max\n"], 2_147_483_648),
        ("0::/system.slice/phi.service\n", [unit: "2147483648\n", slice: "1000000000\n"], 1_000_000_000),
        ("0::/system.slice/phi.service\n", [unit: "max\n"], machine),
        ("0::/\n", ["/sys/fs/cgroup/memory.max": "268435456\n"], 268_435_456),
        ("4:memory:/docker/a\n0::/\n", ["/sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n"], 536_870_912),
        ("4:memory:/\n", ["/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"], machine),
        ("", [:], machine),
    ])
    func `is the lowest limit above it`(groups: String, files: [String: String], bytes: Int) {
        #expect(
            MemoryAllowance(ofMachine: Self.machine) { $0 == "/proc/self/cgroup" ? groups : files[$0] }.bytes == bytes)
    }

    /// The rows of the table on sizing, and the systemd unit.
    @Test(arguments: [(256, 1000, 1000), (768, 5000, 5000), (1000, 100_000, 100), (2147, 100_000, 20_000)])
    func `holds what the manual says, and is not used up at either limit`(megabytes: Int, nodes: Int, connections: Int)
    {
        let allowance = MemoryAllowance(ofMachine: megabytes * 1_000_000) { _ in nil }
        #expect(allowance.nodes >= nodes && allowance.connections >= connections)
        #expect(allowance.nodes * 2600 < allowance.bytes && allowance.connections * 60_000 < allowance.bytes)
    }
}
