import PhiEvents
import PhiRequests
import PhiRoles

/// The requests `wait` that have no answer yet.
///
/// Topics cannot select events by their states. So a subscriber that wants only suspicions subscribes to no event, and asks to be told
/// of the next one that it wants. The start of a large fleet then sends it nothing behind which a suspicion could queue.
struct WaitingSubscribers {
    /// Each new event is examined once for each request. A subscriber that is refused subscribes to the topics instead.
    static let capacity = 256

    private struct Request {
        var query: EventQuery
        let prefixes: [[UInt8]]
        let sink: ReplySink
    }
    private var requests: [Request] = []
    /// Whether a request has come since the last `answer`.
    private(set) var hasNewRequests = false

    mutating func add(_ query: EventQuery, rights: Rights?, sink: ReplySink) throws(ControlError) {
        guard requests.count < Self.capacity else { throw .tooManyRequests }
        requests.append(Request(query: query, prefixes: query.prefixes(visibleWith: rights), sink: sink))
        hasNewRequests = true
    }

    /// Answers the requests for which the log has a wanted event.
    /// - Parameter isTimeUp: Whether to answer the other requests too.
    mutating func answer(from log: EventLog, isTimeUp: Bool) -> [Reply] {
        hasNewRequests = false
        var replies: [Reply] = []
        for var request in exchange(&requests, with: []) {
            do {
                let page = try log.page(request.query, request.prefixes)
                request.query.since = page.through
                if page.more || isTimeUp {
                    replies.append(Reply(page.json, to: request.sink))
                } else {
                    requests.append(request)
                }
            } catch {
                replies.append(Reply(error, to: request.sink))
            }
        }
        return replies
    }
}
