import Synchronization

/// Stands for a client that waits for an answer. So the messages between threads are plain data.
package struct Ticket: Hashable, Sendable {
    let number: UInt64
}

/// The clients that wait for an answer, by their tickets.
final class WaitingClients<Answer: Sendable>: Sendable {
    private struct State {
        var clients: [Ticket: @Sendable (Answer) -> Void] = [:]
        var lastNumber: UInt64 = 0
        /// What each client gets once no thread answers any more.
        var finalAnswer: Answer?
    }

    private let state = Mutex(State())

    func add(_ client: @escaping @Sendable (Answer) -> Void) -> Ticket {
        let (ticket, finalAnswer) = state.withLock { state in
            state.lastNumber += 1
            let ticket = Ticket(number: state.lastNumber)
            state.clients[ticket] = client
            return (ticket, state.finalAnswer)
        }
        if let finalAnswer { answer(ticket, with: finalAnswer) }
        return ticket
    }

    /// Only the first answer to a ticket counts.
    func answer(_ ticket: Ticket, with answer: Answer) {
        state.withLock { $0.clients.removeValue(forKey: ticket) }?(answer)
    }

    /// Answers all clients that wait, and all that are still to come.
    func close(with finalAnswer: Answer) {
        let tickets = state.withLock { state in
            state.finalAnswer = finalAnswer
            return Array(state.clients.keys)
        }
        for ticket in tickets { answer(ticket, with: finalAnswer) }
    }
}
