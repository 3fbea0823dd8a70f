import Foundation
import PhiZeroMQ

/// With `tools/test --keys`, all programs and clients of the system tests use one key, which has every role.
enum TestKeys {
    private static let folder = ProcessInfo.processInfo.environment["PHI_TEST_KEYS"]

    static let environment =
        folder.map { ["PHI_KEY": "\($0)/all.key", "PHI_SERVER_KEY": "\($0)/all.pub", "PHI_ROLES": $0] } ?? [:]

    static func endpoint(_ address: String) throws -> Endpoint {
        let key = try environment["PHI_KEY"].map(CurveSecretKey.init(contentsOfFile:))
        return Endpoint(address, security: key.map { .keys($0, server: $0.publicKey) } ?? .localOnly)
    }
}
