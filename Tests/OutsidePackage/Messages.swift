// What the example in the DocC page of PhiAccrual leaves to its reader. tools/outside compiles the two together.
import PhiAccrual

struct Message {
    let sender: String
}

@MainActor private var unread = Array(repeating: Message(sender: "n"), count: 3)

@MainActor func receiveMessage(until deadline: Instant?) async -> Message? {
    try? await Task.sleep(for: .seconds(1))
    return unread.popLast()
}

func report(_ change: some CustomStringConvertible) { print(change) }
