import PhiAccrual

/// Whether the machine at the other end of a silent connection still answers. It changes no verdict.
public struct HostAnswer: Codable, Hashable, Sendable {
    /// Whether that machine has acknowledged a packet during the silence.
    public var answers: Bool
    /// The same in one sentence for people, with the machine's address.
    public var explanation: String

    package init(answers: Bool, explanation: String) {
        self.answers = answers
        self.explanation = explanation
    }
}

/// The notice `host-answers` or `host-silent`.
package struct HostNotice: Hashable, Sendable {
    /// What has fallen silent.
    package enum Subject: Hashable, Sendable {
        case node(NodeIdentity)
        case carrier(Carrier)
    }

    package let subject: Subject
    package let answer: HostAnswer
    /// Those of the node.
    package var labels: [String: String] = [:]

    /// - Parameters:
    ///   - address: The other end of the connection. The detector cannot know whether that is a proxy.
    ///   - isShared: Whether the connection carries other nodes too. Its sender may then be a gateway that works.
    package init(about subject: Subject, address: String, answers: Bool, isShared: Bool = false) {
        self.subject = subject
        let explanation =
            switch (subject, answers) {
            case (.node, true) where isShared:
                "\(address) still answers. Its program sends for several nodes, and either hangs or no longer hears this one."
            case (.node, true):
                "\(address) still answers, so the process probably hangs, unless that address is a proxy."
            case (.carrier, true):
                "\(address) still answered after the relay or prober fell silent, "
                    + "so that program probably hangs or hears no nodes, unless the address is a proxy."
            case (_, false): "\(address) has stopped answering too, so that machine is probably down or cut off."
            }
        answer = HostAnswer(answers: answers, explanation: explanation)
    }

    package var node: NodeIdentity? { if case .node(let node) = subject { node } else { nil } }
}

extension NoticeMessage {
    /// It has no `carrierID`, because subscribers take a notice with that field for a change of the carrier's state.
    init(_ notice: HostNotice, at place: EventPosition) {
        self.init(.host(answers: notice.answer.answers), about: notice.node, at: place)
        if case .carrier(let silent) = notice.subject { carrier = silent.description }
        labels = notice.labels
        explanation = notice.answer.explanation
    }
}
