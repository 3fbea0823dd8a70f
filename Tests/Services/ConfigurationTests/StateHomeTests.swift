import PhiConfiguration
import Testing

struct `The default state directory` {
    private static let home = StateHome.ofUser("/home/state/phi")

    @Test(arguments: [
        (["HOME": "/h"], StateHome.ofUser("/h/.local/state/phi")),
        (["HOME": "/h", "XDG_STATE_HOME": "/x"], .ofUser("/x/phi")),
        (["HOME": "/h", "XDG_STATE_HOME": "x", "STATE_DIRECTORY": ""], .ofUser("/h/.local/state/phi")),
        (["HOME": "/h", "XDG_STATE_HOME": "/x", "STATE_DIRECTORY": "/a:/b"], .ofUnit("/a")),
    ])
    func `follows the environment`(environment: [String: String], expected: StateHome) throws {
        #expect(try StateHome(environment: environment) == expected)
    }

    @Test func `needs a home`() {
        #expect(throws: NoDefaultState.noHome) { try StateHome(environment: ["HOME": "nowhere"]) }
    }

    @Test func `stays when the endpoints get another order, or a socket file is added`() {
        var detector = ServiceConfiguration()
        detector.heartbeats = ["ipc:///run/a", "tcp://127.0.0.1:7720", "tcp://[::1]:10000", "ipc:///run/b"]
        for _ in detector.heartbeats {
            detector.heartbeats.append(detector.heartbeats.removeFirst())
            #expect(Self.home.folder(of: detector) == "/home/state/phi/detector-7720")
        }
    }

    @Test func `is named after the first fixed address, and a detector without one has none`() {
        var detector = ServiceConfiguration()
        #expect(Self.home.folder(of: detector) == "/home/state/phi/detector-7710")
        #expect(Self.home.folder(of: detector, gossip: "tcp://127.0.0.1:7713") == "/home/state/phi/agent-7713")
        detector.heartbeats = ["tcp://127.0.0.1:*"]
        #expect(Self.home.folder(of: detector) == "/home/state/phi/detector-7712")
        detector.control = ["tcp://127.0.0.1:*"]
        detector.events = ["tcp://127.0.0.1:*"]
        #expect(Self.home.folder(of: detector) == nil)
        #expect(StateHome.ofUnit("/a").folder(of: detector) == "/a")
    }

    @Test func `of a command is never guessed among several`() throws {
        let usual = "/home/state/phi/detector-7710"
        #expect(try Self.home.folderOfLocalDetector(heartbeats: []) { _ in false } == usual)
        #expect(try Self.home.folderOfLocalDetector(heartbeats: []) { $0 == "/var/lib/phi" } == "/var/lib/phi")
        #expect(throws: NoDefaultState.several([usual, "/var/lib/phi"])) {
            try Self.home.folderOfLocalDetector(heartbeats: []) { _ in true }
        }
    }
}
