import PhiAccrual
import PhiArrivalReport
import PhiCharts
import PhiComparison
import PhiEvents

/// A comparison as one self-contained HTML document: tables and charts, without external resources or scripts.
package struct ComparisonPage: Sendable {
    /// Traces that are summarized together.
    package struct Part: Sendable {
        package var title: String
        package var report: ComparisonResults
        package init(title: String, report: ComparisonResults) { (self.title, self.report) = (title, report) }
    }
    private let parts: [Part]
    private let sections: [TraceSection]

    /// - Parameter diagnostics: One for each trace of the parts, in the same order.
    package init(_ parts: [Part], _ diagnostics: [TraceDiagnostics]) {
        self.parts = parts
        sections = diagnostics.enumerated().map { TraceSection($1, number: $0) }
    }

    /// The complete document.
    package var html: String {
        let links = sections.map { section -> Markup in
            "<a href=\"#\(section.anchor)\">\(section.diagnostics.name.shown)</a>\n"
        }
        let answers = parts.map { part -> Markup in
            "<p class=\"answer\">\(parts.count > 1 ? "\(part.title.shown): " : "")\(part.report.conclusion.joined(separator: " "))</p>\n"
        }
        let folded: [Markup] = [
            .folded("Which policy, how fast, how often wrong", choice),
            .folded("Each detector tuned for each trace", "\(Self.announcement)\(summaries)"),
            .folded("Trace by trace", "\(Self.legend)<nav>\n\(links)</nav>\n\(sections.map(\.markup))"),
        ]
        let tables = parts.map { OneSettingSection(part: $0).markup }
        var pictures: Markup = "\(parts.map { OneSettingSection(part: $0).picture })"
        if !parts.contains(where: \.report.comparesDefault), let trace = sections.first?.diagnostics,
            let chart = ParetoChart.chart(trace)
        {
            pictures = chart.wideFigure(
                "Each detector over the range of its parameter, on \(trace.name.shown). Lower and further left is better."
            )
        }
        let names = sections.map(\.diagnostics.name.shown)
        let subject =
            names.count > 3 ? "\(names[0]) and \(names.count - 1) other traces" : names.joined(separator: ", ")
        let body: Markup = "\(pictures)\(answers)\(tables)\(folded)"
        return Markup.document(title: "Failure detectors compared\(names.isEmpty ? "" : " on \(subject)")", body).text
    }

    /// What policies give on each trace.
    private var choice: Markup {
        let rows = sections.flatMap { section in
            section.diagnostics.policies.filter { $0.quality.samples > 0 }.enumerated().map {
                index, outcome -> Markup in
                let (quality, policy) = (outcome.quality, outcome.policy.description)
                let trace: Markup = """
                    <th scope="rowgroup" rowspan="\(section.diagnostics.policies.count)"><a href="#\(section.anchor)">\(section.diagnostics.name.shown)</a></th>
                    """
                return """
                    <tr>\(index == 0 ? trace : "")<td class="name">\(outcome.isDefault ? "<b>\(PolicyName.of(policy))</b>" : "\(policy)" as Markup)</td>\
                    <td>\(quality.detectionTime?.formattedDuration ?? "-")</td><td>\(quality.detectionTimeP99?.formattedDuration ?? "-")</td>\
                    <td>\(NumberFormatting.perMonth(quality.mistakes, in: quality.observedTime))</td>\
                    <td>\(quality.mistakes) in \(quality.observedTime.formattedDuration)</td></tr>

                    """
            }
        }
        guard !rows.isEmpty else { return "" }
        return """
            <p>If the default does not suit you, choose the last budget of a trace that detects a crash soon enough for you. Rates are for one node, and are \
            extrapolated from the trace. “Below” and “unknown” mean that it has too few false suspicions to say more.</p>
            <div class="wide"><table>
            <thead><tr><th scope="col">trace</th><th scope="col" class="words">policy</th><th scope="col">crash detected after, mean</th>\
            <th scope="col">99 %</th><th scope="col">false suspicions a month</th><th scope="col">in the trace</th></tr></thead>
            <tbody>
            \(rows)</tbody>
            </table></div>

            """
    }

    private var summaries: [Markup] {
        var first = 0  // index of the part's first trace among all traces
        return parts.map { part in
            defer { first += part.report.traces.count }
            return Summary(part: part, firstTrace: first).markup
        }
    }

    private static let announcement: Markup = """
        <p>Each heartbeat sets a deadline for the next one. If the next one arrives later, the node is suspected \
        although it is up: a <b>false suspicion</b>. A longer timeout means fewer false suspicions, but also a later \
        detection of crashes. So the detectors are compared by their mean <b>timeout</b>, from the last heartbeat to \
        the deadline, at equal rates of false suspicions. Traces have no closed connections, by which a running \
        detector finds killed processes sooner.</p>
        <p>A <b>ratio</b> is the timeout of the adaptive detector divided by that of the best baseline. The table has \
        a cell for each trace and rate of false suspicions. For each cell, the best baseline is chosen from \
        \(DetectorRegistry.compared.count.spelledOut) detectors, each with the parameter that is best there in \
        hindsight. <b class="better">Below 1</b>, the adaptive detector has a shorter timeout than all baselines; <b \
        class="worse">above 1.05</b>, a baseline is clearly better. A cell is empty if the trace is too short for 20 \
        false suspicions. An outage, as Phi's default level <code>evict</code> finds it, is no detector's mistake.</p>

        """

    /// Explains the charts of each trace.
    private static let legend: Markup = """
        <details>
        <summary>How to read the charts</summary>
        <p><b>Mean timeout and rate of false suspicions.</b> Each dot is a detector with one value of its parameter. Lower and \
        further left is better. The adaptive detector is drawn in steps, because nothing is interpolated between \
        its dots. The dots of each baseline are joined by straight lines. Detectors without a \
        false suspicion are at the bottom.</p>
        <p><b>Calibration.</b> φ predicts that one gap in 10^φ reaches it. On the dashed diagonal the prediction is \
        exact; in the grey band it is within a factor of two. Above the band there are more long gaps than predicted. \
        Dots mark each φ that at least 30 gaps should reach; at a higher φ, chance dominates. Detectors without φ are not \
        drawn.</p>
        <p><b>Gaps.</b> The black stairs show the recording: the share of gaps longer than a given length. The curves \
        show the estimates of the detectors, 10^−φ, averaged over the trace, and for the adaptive detector also at its \
        end (dashed).</p>
        <p><b>False suspicions.</b> φ around some false suspicions of the adaptive detector, spread over all of them, at the price at which it \
        makes about 1 false suspicion in 1000 heartbeats. Below are the heartbeats, and for each detector its deadlines \
        (strokes) and its false suspicions (boxes). Each baseline has the parameter at which it makes about as many false suspicions.</p>
        </details>

        """
}

extension String {
    /// A name from a file, safe to display: bidirectional and invisible characters are escaped.
    var shown: String { escapingControls }
}
