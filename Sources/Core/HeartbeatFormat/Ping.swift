import PhiBasics

/// What a job says about one of its runs, by a URL or by `phi beat --once`.
package struct Ping: Hashable, Sendable {
    package enum Report: String, Hashable, Sendable {
        /// The run has succeeded.
        case alive
        case failed, started, leaving
    }
    /// Without labels, the node keeps those that it has.
    package let node: NodeAnnouncement
    /// The interval that it announces, in nanoseconds; 0 if none.
    package let interval: Int64
    package let report: Report
    package let reason: FailureReason?
    package var options = JobOptions()
    /// The end of what the run has printed. It has no control characters but line feeds.
    package let output: String

    package static let maxOutputBytes = 1000

    /// Any text will do as reason and as output: it is cleaned, and cut.
    package init(
        _ report: Report, of node: NodeAnnouncement, interval: Int64 = 0, reason: String? = nil, output: String = ""
    ) {
        (self.report, self.node, self.interval) = (report, node, interval)
        self.reason = reason.flatMap { text in
            let line = text.withoutTerminalCodes.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            return report == .failed && !line.isEmpty ? FailureReason(line, of: node.identity) : nil
        }
        let lines = output.withoutTerminalCodes.hidingTokens.split(whereSeparator: \.isNewline).map {
            String($0).replacingTabs.escapingControls
        }
        self.output = lines.joined(separator: "\n").end(bytes: Self.maxOutputBytes)
    }

    /// What a frame with the flag of a ping says.
    package init(_ heartbeat: Heartbeat, of node: NodeAnnouncement, reason: String?, output: String = "") {
        let report: Report =
            switch heartbeat.report {
            case .alive: .alive
            case .leaving: .leaving
            case .failed: .failed
            }
        self.init(report, of: node, interval: heartbeat.announcedInterval, reason: reason, output: output)
    }

    /// Nil for a start, which is no heartbeat.
    package var heartbeat: Heartbeat? {
        var heartbeat = Heartbeat(key: node.key, sequence: 0, announcedInterval: interval)
        heartbeat.isPing = true
        switch report {
        case .alive: heartbeat.report = .alive
        case .failed: heartbeat.report = .failed
        case .leaving: heartbeat.report = .leaving
        case .started: return nil
        }
        return heartbeat
    }

    /// The output of a failure, in pieces that fit beside any name.
    private var outputFrames: [[UInt8]] {
        guard let reason, !reason.text.hasSuffix(output) else { return [] }
        var pieces = [""]
        for scalar in output.unicodeScalars {
            if pieces[pieces.count - 1].utf8.count >= FailureReason.maxBytes { pieces.append("") }
            pieces[pieces.count - 1].unicodeScalars.append(scalar)
        }
        return pieces.compactMap { piece in
            try? SideFrame(
                .reason, NodeAnnouncement(identity: node.identity, labels: ["reason": "failed", "output": piece])
            ).bytes
        }
    }

    /// The frames that say all of it, in the order in which they are sent.
    package var frames: [[UInt8]] {
        let texts = options.texts
        let described = texts.isEmpty ? nil : try? NodeAnnouncement(identity: node.identity, labels: texts)
        let last = heartbeat.map { HeartbeatFrame.encode($0, announcing: node) }
        let before = [described.map { SideFrame(.jobOptions, $0).bytes }, reason?.frame].compactMap(\.self)
        return outputFrames + before + [last ?? SideFrame(.start, node, interval: interval).bytes]
    }
}

extension String {
    fileprivate var replacingTabs: String { String(map { $0 == "\t" ? " " : $0 }) }
}
