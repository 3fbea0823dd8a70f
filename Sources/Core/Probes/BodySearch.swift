/// Looks for a text in an HTTP body that arrives in pieces, and says how much of that body to read.
package struct BodySearch: Sendable {
    private let expected: String
    private var isFound: Bool
    private var size = 0
    /// The last bytes so far. The text may begin in them.
    private var tail: [UInt8] = []

    /// Kubelet reads no more of a body. Reading that much lets a short answer end as its server expects.
    package static let usualBytes = 10_240
    /// The text must be within so many bytes.
    package static let maxBytes = 1 << 20

    /// - Parameter expected: Empty if any body will do.
    package init(for expected: String) {
        self.expected = expected
        isFound = expected.isEmpty
    }

    /// Whether the rest of the body does not matter.
    package var hasEnough: Bool { size > (isFound ? Self.usualBytes : Self.maxBytes) }

    /// Whether the rest of the body cannot change the outcome.
    var isSettled: Bool { isFound || hasEnough }

    package mutating func read(_ piece: some Collection<UInt8>) {
        let room = max(0, Self.maxBytes - size)
        size += piece.count
        guard !isFound else { return }
        let bytes = tail + piece.prefix(room)
        isFound = Self.contains(Array(expected.utf8), in: bytes)
        tail = bytes.suffix(expected.utf8.count - 1)
    }

    private static func contains(_ text: [UInt8], in bytes: [UInt8]) -> Bool {
        guard bytes.count >= text.count else { return false }
        return (0...bytes.count - text.count).contains { bytes[$0] == text[0] && bytes[$0...].starts(with: text) }
    }

    /// The outcome of an answer with a good status.
    /// - Parameter warning: Why a redirect was not followed.
    package func outcome(warning: String?) -> ProbeOutcome {
        guard !isFound else { return .success(warning: warning) }
        if let warning { return .failure("\(warning), where Phi does not look for the text") }
        let place = size > Self.maxBytes ? "the first MiB of the body" : "the body"
        return .failure("\(place) lacks \"\(expected)\"")
    }
}
