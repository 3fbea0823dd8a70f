import PhiAccrual
import PhiEvents
import Testing

@testable import PhiDetectorService

@Suite struct `The announcements of nodes` {
    @Test func `are parsed when they are new, changed, or forgotten`() throws {
        let identity = try NodeIdentity(group: "g", name: "n")
        let key = NodeKey(of: identity)
        let plain = try NodeAnnouncement(identity: identity)
        let labelled = try NodeAnnouncement(identity: identity, labels: ["rack": "7"])
        var announcements = NodeAnnouncements()
        func parsed() throws -> [Bool] {
            try [plain, labelled].map { announcement in
                try HeartbeatFrame.encode(Heartbeat(key: key, sequence: 1), announcing: announcement).withUnsafeBytes {
                    try announcements.parseIfChanged(in: $0, of: key) != nil
                }
            }
        }
        #expect(try parsed() == [true, true])
        announcements.keep(plain)
        #expect(try parsed() == [false, true])
        announcements.keep(labelled)
        #expect(try parsed() == [true, false])
        announcements.forget(key)
        #expect(try parsed() == [true, true])
    }
}
