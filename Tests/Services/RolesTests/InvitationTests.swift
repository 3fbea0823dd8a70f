import Foundation
import PhiAccrual
import PhiInvitations
import PhiZeroMQ
import Testing

@Suite struct `The token of an invitation` {
    @Test(arguments: 0..<20 as Range<UInt64>) func `is read whole, or is refused without being quoted`(seed: UInt64)
        throws
    {
        var random = SplitMix64(seed: seed)
        let address = try #require(
            DetectorAddress(["192.0.2.1", "phi.example:9000", "::1", "[2001:db8::1]:1"][Int(seed % 4)]))
        let purpose = [Invitation.Purpose.operator, .subscriber, .nodes(["web/*", "büro/pc-?"])][Int(seed % 3)]
        let invitation = try Invitation(
            to: address, server: CurveSecretKey().publicKey, key: CurveSecretKey(), purpose: purpose)
        let token = invitation.token
        #expect(
            try Invitation(parsing: "# note\r\n phi join \(token.prefix(70))\r\n\(token.dropFirst(70))\n") == invitation
        )
        #expect(!String(reflecting: invitation).contains(invitation.key.revealed))
        for length in 0..<token.count {
            var mistyped = Array(token)
            mistyped[length] = try #require(
                "abcXYZ019-_".filter { $0 != mistyped[length] }.randomElement(using: &random))
            for text in [String(token.prefix(length)), String(mistyped)] {
                let error = #expect(throws: InvalidInvitation.self) { try Invitation(parsing: text) }
                #expect(error?.description.contains(token.prefix(9)) == false)
            }
        }
    }

    @Test func `is chosen from a file as in Python`() throws {
        struct Vector: Decodable {
            let file: String
            let sends: String?
            let reads: String?
        }
        let vectors = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "../../Clients/invitations.json")
        let path = NSTemporaryDirectory() + UUID().uuidString
        defer { unlink(path) }
        for vector in try JSONDecoder().decode([Vector].self, from: Data(contentsOf: vectors)) {
            try replaceFile(at: path, with: vector.file, permissions: 0o600)
            let all = try InvitationFile(path: path).read()
            let found = [
                all.best(for: .heartbeats, node: try NodeIdentity(group: "web", name: "a")), all.best(for: .control),
            ]
            #expect(found.map { $0.map { $0.patterns.first ?? "\($0.purpose)" } } == [vector.sends, vector.reads])
        }
    }

    @Test(arguments: ["", "7710", ":7710", "a:0", "a:65534", "a b", "tcp://a:1", "ipc:///a", "*", "[a", "a:b"])
    func `has no such address`(text: String) { #expect(DetectorAddress(text) == nil) }
}
