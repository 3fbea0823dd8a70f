import PhiBasics

/// Why a probe of a node failed, such as `status 503`, or why a node says goodbye. It is no heartbeat, and changes no verdict by itself.
///
/// It travels in a `SideFrame`.
package struct FailureReason: Hashable, Sendable {
    package let node: NodeIdentity
    /// Without control characters.
    package let text: String
    /// Before a goodbye: whether the node was told to end, and has not finished its work.
    package private(set) var isStop = false
    /// Before a goodbye: the time within which the node will be back.
    package private(set) var backWithin: Duration?
    /// What a prober checks, such as a URL.
    package private(set) var target: String?
    /// Only a prober sends these three.
    package var tally: ProbeTally?
    package var provisional: ProvisionalHeartbeat?
    package var remarks = ProbeRemarks()

    private static let maxTargetBytes = 120
    /// A goodbye must not hide an expected node for longer.
    private static let longestAbsence = 3600  // s

    /// Even if JSON must escape all of them, the frame stays below `HeartbeatFrame.maximumSize`.
    package static let maxBytes = 200

    package init(_ text: String, of node: NodeIdentity) {
        (self.node, self.text) = (node, text.hidingTokens.escapingControls.prefix(bytes: Self.maxBytes))
    }

    /// The text names the target too, so that each event and alert has both.
    package init(_ error: String, of node: NodeIdentity, probing target: String?) {
        let target = target.map(Self.fitted)
        self.init(target.map { Self.text(of: error, probing: $0) } ?? error, of: node)
        self.target = target
    }

    /// An error with its target. A long error is cut, so that the target fits.
    package static func text(of error: String, probing target: String) -> String {
        let ending = ending(naming: target)
        return error.hidingTokens.escapingControls.prefix(bytes: maxBytes - ending.utf8.count) + ending
    }

    private static func ending(naming target: String) -> String { " (probe of \(target))" }

    /// The text without the target; nil if it only names the target.
    private var error: String? {
        guard !onlyNamesTarget else { return nil }
        guard let ending = target.map(Self.ending), text.hasSuffix(ending) else { return text }
        return String(text.dropLast(ending.count))
    }

    /// What a detector that subscribes later needs of it; nil if it has no error.
    package var repetition: FailureReason? {
        var copy = self
        copy.provisional = nil
        return onlyNamesTarget ? nil : copy
    }

    /// Only says what is probed.
    package init(naming target: String, of node: NodeIdentity) {
        self.init(Self.fitted(target), of: node)
        self.target = text
    }

    /// Goes before a goodbye that says nothing about the target: no one probes it any more.
    package static func stoppedProber(of node: NodeIdentity) -> FailureReason { FailureReason(stopText, of: node) }

    /// Goes before the goodbye of a node that was told to end.
    /// - Parameter time: With it, detectors suspect the node if it is not back by then.
    package static func stop(of node: NodeIdentity, backWithin time: Duration? = nil) -> FailureReason {
        var reason = FailureReason(time == nil ? "it was stopped" : "it restarts", of: node)
        reason.isStop = true
        reason.backWithin = time
        return reason
    }

    package var isAboutStoppedProber: Bool { text == Self.stopText }
    package var isAboutGoodbye: Bool { isStop || isAboutStoppedProber }
    private static let stopText = "its prober has stopped"

    package var onlyNamesTarget: Bool { text == target }

    private static func fitted(_ target: String) -> String {
        target.hidingTokens.escapingControls.prefix(bytes: maxTargetBytes)
    }

    /// One line that fits into a reason: the heading, and the end of a program's output, where its error is. Nil if both are empty.
    package static func summary(_ heading: String?, output: String) -> String? {
        let line = output.withoutTerminalCodes.hidingTokens.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            .escapingControls
        guard !line.isEmpty else { return heading }
        let start = heading.map { $0 + ": " } ?? ""
        return start + line.end(bytes: maxBytes - start.utf8.count)
    }

    /// Nil for a frame of another kind.
    package init?(_ frame: SideFrame) {
        let labels = frame.node.labels
        guard frame.kind == .reason, let text = labels["reason"] else { return nil }
        self.init(text, of: frame.node.identity)
        target = labels["target"].map(Self.fitted)
        tally = ProbeTally(labels: labels, error: error)
        provisional = ProvisionalHeartbeat(frame)
        remarks = ProbeRemarks(labels: labels)
        if let seconds = labels["back_within"].flatMap({ Int($0) }), seconds > 0 {
            backWithin = .seconds(min(seconds, Self.longestAbsence))
        }
        isStop = labels["stopped"] == "true" || backWithin != nil
    }

    package var frame: [UInt8] {
        var labels = ["reason": text]
        labels["target"] = target
        labels["stopped"] = isStop ? "true" : nil
        labels["back_within"] = backWithin.map { "\($0.components.seconds)" }
        tally?.add(to: &labels, withError: onlyNamesTarget)
        provisional?.add(to: &labels)
        // The remarks are left out of a frame that has no room for them.
        let withRemarks = try? NodeAnnouncement(
            identity: node, labels: labels.merging(remarks.labels) { own, _ in own })
        guard let announcement = withRemarks ?? (try? NodeAnnouncement(identity: node, labels: labels)) else {
            return []
        }
        return SideFrame(.reason, announcement, interval: provisional?.heartbeat.announcedInterval ?? 0).bytes
    }
}

extension String {
    /// The first characters that fit into so many bytes of UTF-8.
    package func prefix(bytes limit: Int) -> String {
        var size = 0
        return String(
            prefix { character in
                size += character.utf8.count
                return size <= limit
            })
    }

    /// The text if it fits into so many bytes of UTF-8, and otherwise an ellipsis and its last characters.
    func end(bytes limit: Int) -> String {
        guard utf8.count > limit else { return self }
        let ellipsis = "…"
        var size = ellipsis.utf8.count
        let kept = reversed().prefix { character in
            size += character.utf8.count
            return size <= limit
        }
        return ellipsis + String(kept.reversed())
    }
}
