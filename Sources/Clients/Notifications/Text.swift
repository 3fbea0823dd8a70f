import PhiAccrual
import PhiEvents
import PhiIncidents

/// A delivery in words for people, without markup.
struct Text: Hashable, Sendable {
    struct Line: Hashable, Sendable {
        let text: String
        /// Whether a job has printed it.
        let isOutput: Bool

        init(_ text: String) { (self.text, isOutput) = (text, false) }
        /// The mark keeps a job's words apart from Phi's.
        init(output: String) { (text, isOutput) = ("| " + output, true) }
    }
    /// How much of a delivery the text may have.
    struct Size {
        /// Of one incident.
        let nodes: Int
        /// Of a summary.
        let incidents: Int
        /// What the summary and the runs of its jobs may take together.
        let bytesWithRuns: Int
        let bytesPerLine: Int

        /// For a phone. It stays below 4,096 bytes without its link, beyond which ntfy takes a body for an attachment.
        static let short = Size(nodes: 8, incidents: 10, bytesWithRuns: 2400, bytesPerLine: 300)
        static let long = Size(
            nodes: Incident.maxNamedNodes, incidents: 200, bytesWithRuns: 200_000, bytesPerLine: 20_000)

        /// As many runs and outputs of these incidents as fit beside the summaries.
        fileprivate func lines(ofJobsIn incidents: [Incident], beside summaries: [String]) -> [Line] {
            let blocks = incidents.flatMap(\.runs).map { [Line($0)] } + incidents.flatMap(\.outputBlocks)
            var bytes = summaries.reduce(0) { $0 + $1.utf8.count }
            let fitting = blocks.prefix { block in
                bytes += block.text.utf8.count
                return bytes <= bytesWithRuns
            }
            return fitting.joined()
                + (fitting.count < blocks.count ? [Line("Further failures: see 'phi incidents'")] : [])
        }
    }

    /// In ASCII, and without anything that a node has chosen.
    let title: String
    let headline: String
    /// What follows the headline, before the sender and the link.
    let lines: [Line]
    let sender: String
    let link: String?
    /// Of the only incident.
    private let summary: String?
    /// Whether it says that something needs a person.
    let isAlarm: Bool
    let isRecovery: Bool

    init(_ delivery: Delivery, size: Size = .short) {
        let messages = delivery.messages
        isAlarm = messages.contains { $0.phase == .firing }
        isRecovery = messages.allSatisfy { $0.incident.endReason == .recovered }
        let clock = ReceiverClock(delivery.receiver)
        // A job's own words about its failure are in the summary, so that line may be longer.
        headline = delivery.headline.cut(toBytes: 3 * size.bytesPerLine)
        if let message = messages.first, messages.count == 1 {
            title = "Phi: incident \(message.word)" + (message.wasMissed && isAlarm ? " earlier, and over by now" : "")
            let incident = clock.localized(message.incident)
            summary = incident.summary.escapingControls.cut(toBytes: 3 * size.bytesPerLine)
            lines = incident.details(size, clock)
        } else {
            title = Self.title(of: messages)
            summary = nil
            lines = Self.list(messages, size, clock)
        }
        sender = "Sent by \(delivery.origin.name)"
        link = delivery.linkForPeople
    }

    /// All that follows the title.
    var body: String { ([summary] + lines.map(\.text) + [sender, link]).compactMap(\.self).joined(separator: "\n") }

    private static func title(of messages: [Message]) -> String {
        if messages.allSatisfy(\.wasMissed) {
            return "Phi: \(messages.count) incidents began and ended since the last message"
        }
        let counts = Dictionary(grouping: messages, by: \.word).sorted { $0.key < $1.key }
        return "Phi: \(messages.count) incidents (\(counts.map { "\($1.count) \($0)" }.joined(separator: ", ")))"
    }

    /// One line for each incident, the firing ones first.
    private static func list(_ messages: [Message], _ size: Size, _ clock: ReceiverClock) -> [Line] {
        let firing = messages.filter { $0.phase == .firing }
        let ordered = firing + messages.filter { $0.phase != .firing }
        let lines = ordered.prefix(size.incidents).map { message in
            let incident = clock.localized(message.incident)
            let cause = incident.cause.map { ". The alert was: \($0)" } ?? ""
            let host = incident.host.map { ". \($0)" } ?? ""
            let since = incident.ended == nil ? "since" : "began"
            return
                "\(message.word): \(incident.summary) (\(since) \(clock.text(incident.began)))\(cause)\(host)"
                .escapingControls
                .cut(toBytes: size.bytesPerLine)
        }
        let rest = messages.count - lines.count
        let ofJobs = size.lines(ofJobsIn: firing.map { clock.localized($0.incident) }, beside: lines)
        return lines.map { Line($0) } + ofJobs + (rest > 0 ? [Line("and \(rest) more: see 'phi incidents'")] : [])
    }
}

extension [Text.Line] {
    var text: String { map(\.text).joined(separator: "\n") }
}

extension Message {
    /// Only an incident whose trouble is over is called resolved.
    var word: String {
        switch phase {
        case .firing where isReminder: "still open"
        case .firing where isReopened: "reopened"
        case .firing: step == .opened ? "opened" : "changed"
        case .silenced: "silenced"
        case .ended: incident.endReason == .recovered ? "resolved" : "closed"
        }
    }
}

extension Incident {
    /// What a person needs to know beside the summary, one fact in each line. Ask an incident that the clock has localized.
    func details(_ size: Text.Size, _ clock: ReceiverClock) -> [Text.Line] {
        let lines = [
            pauseLine(clock), nodeLine(naming: size.nodes), labelLine, timeLine(clock),
            cause.map { "The alert was: \($0)" },
        ]
        let ofHost = [host?.escapingControls.cut(toBytes: size.bytesPerLine)].compactMap(\.self)
        let ofJobs = size.lines(ofJobsIn: [self], beside: [summary] + ofHost)
        return (ended == nil ? ofHost.map { Text.Line($0) } + ofJobs : [])
            + lines.compactMap(\.self).map { Text.Line($0.escapingControls.cut(toBytes: size.bytesPerLine)) }
    }

    /// The first line of each output names its job.
    fileprivate var outputBlocks: [[Text.Line]] {
        outputs.map { output in
            let lines = output.split(separator: "\n").map { String($0).escapingControls }
            return lines.prefix(1).map { Text.Line($0) } + lines.dropFirst().map { Text.Line(output: $0) }
        }
    }

    private func pauseLine(_ clock: ReceiverClock) -> String? {
        pause.map { "Paused until \(clock.text($0.until))" + ($0.reason.isEmpty ? "" : ": \($0.reason)") }
    }

    /// Nil if the summary names its only node.
    private func nodeLine(naming limit: Int) -> String? {
        guard !nodes.isEmpty, nodes != [subject] else { return nil }
        let named = nodes.prefix(limit)
        let rest = count > named.count ? ", and \(count - named.count) more" : ""
        return "Nodes: \(named.joined(separator: ", "))\(rest)"
    }

    private var labelLine: String? {
        labels.isEmpty ? nil : "Labels: " + labels.map { "\($0)=\($1)" }.sorted().joined(separator: ", ")
    }

    /// A message may arrive long after its event.
    private func timeLine(_ clock: ReceiverClock) -> String {
        guard let ended else { return "Since \(clock.text(began))" }
        let seconds = ended.unixNanoseconds.subtractingSaturated(began.unixNanoseconds).seconds
        return "Lasted \(max(0, seconds).spokenDuration), from \(clock.text(began)) to \(clock.text(ended))"
    }
}

extension String {
    /// With an ellipsis if it is longer.
    func cut(toBytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        var size = "…".utf8.count
        let head = unicodeScalars.prefix { scalar in
            size += scalar.utf8.count
            return size <= limit
        }
        return String(head) + "…"
    }
}
