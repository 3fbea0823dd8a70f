import Foundation
import PhiAccrual
import PhiInvitations
import PhiZeroMQ
import Synchronization
import Testing

@Suite struct `The search of the libraries` {
    private struct Vector: Decodable {
        let variables: [String: String]
        let to: String?
        let events: String?
        let control: String?
        let heartbeats: [String]
        let feeds: [[String]]
    }

    @Test func `finds the same detectors as in Python`() throws {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appending(
            path: "../../Clients/search.json")
        for vector in try JSONDecoder().decode([Vector].self, from: Data(contentsOf: file)) {
            let variables: DetectorSearch.Variables = { $0 == "PHI_INVITATION" ? "none" : vector.variables[$0] }
            let given = vector.to.map { [Endpoint($0)] } ?? []
            let found = DetectorSearch(for: .heartbeats, variables: variables).connections(given: given)
            #expect(found.map(\.address) == vector.heartbeats)
            let feeds = DetectorSearch.feeds(
                events: vector.events.map { Endpoint($0) }, control: vector.control.map { Endpoint($0) },
                variables: variables)
            #expect(feeds.map { [$0.events.address, $0.control.address] } == vector.feeds)
        }
    }

    @Test(arguments: ["web", "db"]) func `takes keys from the invitation, and knows whom it covers`(group: String)
        throws
    {
        let invitation = Invitation(
            to: try #require(DetectorAddress("detector")), server: try CurveSecretKey().publicKey,
            key: try CurveSecretKey(),
            purpose: .nodes(["web/*"]))
        let search = DetectorSearch(
            for: .heartbeats, node: try NodeIdentity(group: group, name: "n"),
            variables: { $0 == "PHI_INVITATION" ? invitation.token : nil })
        let invited = Endpoint("tcp://detector:7710", security: invitation.security)
        #expect(search.connections() == [invited])
        #expect(search.connections(given: ["tcp://detector:7710"]) == [invited])
        #expect((search.refusal(at: invited) == nil) == (group == "web"))

        let stated: [Endpoint] = ["tcp://127.0.0.1:1", Endpoint("tcp://other:1", security: .insecure)]
        #expect(search.connections(given: stated) == stated)
        #expect(stated.compactMap(search.refusal).isEmpty)
    }

    @Test func `warns of a damaged invitation, and tries this machine`() {
        let notes = Mutex<[String]>([])
        let search = DetectorSearch(
            for: .heartbeats, note: { text in notes.withLock { $0.append(text) } },
            variables: { $0 == "PHI_INVITATION" ? "phi1_cut" : nil })
        #expect(search.connections() == ["tcp://127.0.0.1:7710"])
        #expect(notes.withLock { $0.first }?.contains("cut off") == true)
    }
}
