import Foundation
import PhiTestSupport

/// A server of the system's packages, which a test starts on a free port.
enum Server: String, Sendable {
    case etcd = "/usr/bin/etcd"
    case mosquitto = "/usr/sbin/mosquitto"
    case redis = "/usr/bin/redis-server"

    var isInstalled: Bool { FileManager.default.isExecutableFile(atPath: rawValue) }

    /// Returns its port on 127.0.0.1 when it accepts connections.
    func start(in bed: TestBed) async throws -> UInt16 {
        // Another program may take the port before the server does: then the server ends, and the next port is tried.
        for _ in 0..<10 {
            let port = UInt16.random(in: 20_000..<32_000)
            let arguments =
                switch self {
                case .etcd:
                    [
                        "--listen-client-urls=http://127.0.0.1:\(port)",
                        "--advertise-client-urls=http://127.0.0.1:\(port)",
                        "--listen-peer-urls=http://127.0.0.1:0",
                    ]
                case .mosquitto: ["-p", "\(port)"]
                case .redis:
                    ["--port", "\(port)", "--save", "", "--appendonly", "no", "--notify-keyspace-events", "K$"]
                }
            let program = try bed.start(rawValue, arguments)
            try await eventually("\(self) accepts connections or ends") { program.hasEnded || Self.accepts(port) }
            if !program.hasEnded { return port }
        }
        throw ConditionTimeout(what: "\(self) found a free port")
    }

    private static func accepts(_ port: UInt16) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), port.bigEndian)
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return withUnsafeBytes(of: address) { bytes in
            bytes.withMemoryRebound(to: sockaddr.self) {
                $0.baseAddress.map { connect(descriptor, $0, socklen_t(bytes.count)) } == 0
            }
        }
    }
}
