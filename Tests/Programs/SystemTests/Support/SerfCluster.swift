import Foundation
import PhiTestSupport

/// Agents of Serf, which gossip and probe each other. Each has its own loopback address, and so the default ports.
struct SerfCluster {
    private static let path = "/usr/bin/serf"
    private let network = "127.\(Int.random(in: 1...254)).\(Int.random(in: 0...255))"

    /// Nil if Serf is not installed.
    init?() {
        guard Soak.has([Self.path], of: "serf", for: "a comparison with Serf") else { return nil }
    }

    /// Starts the agent of one node.
    /// - Parameter number: From 1. Agents join the first one.
    func agent(_ node: String, number: Int, in bed: TestBed) throws -> RunningProgram {
        let address = "\(network).\(number)"
        return try bed.start(
            Self.path,
            [
                "agent", "-node=\(node)", "-bind=\(address):7946", "-rpc-addr=\(address):7373",
                "-retry-join=\(network).1:7946",
            ])
    }
}
