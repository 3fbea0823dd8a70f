import PhiEvents

/// All that Phi knows about one kind of receiver. Each kind is one file in `Kinds`, and one entry in `Receiver.Kind.allCases`.
///
/// No other code asks which kind a receiver is. It reads the `traits`.
protocol Channel: Sendable {
    var traits: Traits { get }
    /// The key that names the kind in the configuration, and what its value is.
    var head: ReceiverOption { get }
    /// Its further keys, beside those that all kinds have.
    var options: [ReceiverOption] { get }

    /// Checks what no single option can, and sets the defaults of the options that were not given.
    func complete(_ receiver: inout Receiver) throws(ReceiverOption.Invalid)
    /// Who remembers what the receiver was sent, if its URL or command does not say that.
    func account(of receiver: Receiver) -> String?
    /// - Parameter time: That of this attempt.
    func request(for delivery: Delivery, at time: Timestamp) -> Request
    func outcome(of answer: HTTPAnswer) -> Outcome
}

extension Channel {
    func complete(_ receiver: inout Receiver) throws(ReceiverOption.Invalid) {}
    func account(of receiver: Receiver) -> String? { nil }
    func outcome(of answer: HTTPAnswer) -> Outcome { answer.usualOutcome }
}

/// How a kind of receiver treats what it gets, and how much it can take.
struct Traits: Sendable {
    /// What the receiver does with the messages about one incident.
    enum Memory {
        /// It only appends them, as a chat does. An end alone tells people of an incident that they have missed.
        case log
        /// It is a program that expects the opening of each incident before its end.
        case steps
        /// It keeps an alert open under its key until the end arrives. An incident that is over must not open one.
        case alerts
        /// It gets no incidents, but a call at regular times.
        case none
    }
    /// How many messages share a request.
    enum Batching {
        case none
        case upTo(Int)
        /// People get a few messages one by one, and any more in one summary.
        case summaries
    }
    struct RateLimit {
        /// The sustained time between two requests.
        let interval: Duration
        /// How many requests may follow each other at once.
        let burst: Int
    }

    let memory: Memory
    let batching: Batching
    let rateLimit: RateLimit
    /// It routes an alert by the label `group`, so the nodes of each group need their own alert.
    var routesByGroup = false
    /// It tells no one that an open alert has changed, so news needs a further alert.
    var ignoresUpdates = false
    /// It tells people “resolved” for each end, without the reason. So an alert whose nodes have gone to a wider incident must go
    /// on firing.
    var announcesEachEnd = false
    /// It gets each change, and not only news for people.
    var getsEachChange = false
    /// It discards a message whose id it knows. So the retry of an opening must be the same message.
    var deduplicates = false
    /// The default of `every`, for a receiver that needs its alerts or its calls again and again.
    var repeatInterval: Duration?

    var keepsAlerts: Bool { memory == .alerts }
    var getsIncidents: Bool { memory != .none }
    var needsRepeats: Bool { repeatInterval != nil }
}

extension Receiver {
    package struct Kind: Hashable, Sendable, CaseIterable, CustomStringConvertible {
        package static let allCases: [Kind] = [
            .alertmanager, .webhook, .slack, .ntfy, .pagerduty, .email, .exec, .alive,
        ]

        let channel: any Channel
        let traits: Traits
        /// Its key in the configuration, such as `slack`.
        package let name: String

        init(_ channel: some Channel) {
            self.channel = channel
            traits = channel.traits
            name = channel.head.key
        }

        package var description: String { name }

        /// All keys that a receiver of this kind may have. The first one names the kind.
        package var options: [ReceiverOption] {
            let filters: [ReceiverOption] = traits.getsIncidents ? [.labels, .group, .node, .zone] : []
            let reminders: [ReceiverOption] = traits.getsIncidents && !traits.keepsAlerts ? [.reminders] : []
            return [channel.head, .name] + filters + reminders + channel.options + [.timeout]
        }

        package static func == (a: Kind, b: Kind) -> Bool { a.name == b.name }
        package func hash(into hasher: inout Hasher) { hasher.combine(name) }
    }
}
