import PhiArrivals

/// The nodes of a log of ping. Each run resolves its name anew, so the addresses of one name are one node.
struct PingTargets {
    /// The first address of each node.
    private(set) var names: [[UInt8]] = []
    var numberings: [PingNumbering] = []
    private(set) var warnings: [String] = []

    /// Runs over IPv4 and over IPv6 may write to one file at the same time.
    private struct Target: Hashable {
        let name: [UInt8]
        let isIPv6: Bool
    }
    private let areOneNode: Bool
    private var addresses = NodeNames()
    private var nodeOfAddress: [Int] = []
    private var nodeOfTarget: [Target: Int] = [:]

    init(areOneNode: Bool) { self.areOneNode = areOneNode }

    mutating func beginRun(to name: UnsafeRawBufferPointer, at address: UnsafeRawBufferPointer) {
        let target = Target(name: Array(name.prefix(NodeNames.maxLength)), isIPv6: address.has(":"))
        guard nodeOfTarget.count < RowIntake.maxNodes, let node = node(at: address, joining: nodeOfTarget[target])
        else { return }
        nodeOfTarget[target] = node
        numberings[node].restart()
        guard warnings.isEmpty, !areOneNode, !names[node].elementsEqual(address) else { return }
        warnings.append(
            "the runs of ping to \(quoted(name)) reached several addresses, and were read as one node with the first address as its name"
        )
    }

    /// - Parameter earlier: The node to which a new address belongs.
    /// - Returns: Nil if the address is no valid name.
    mutating func node(at address: UnsafeRawBufferPointer, joining earlier: Int? = nil) -> Int? {
        guard let index = addresses.index(of: address) else { return nil }
        guard index == nodeOfAddress.count else { return nodeOfAddress[index] }
        let node = areOneNode ? 0 : earlier ?? names.count
        nodeOfAddress.append(node)
        if node == names.count {
            names.append(Array(address))
            numberings.append(PingNumbering())
        }
        return node
    }
}
