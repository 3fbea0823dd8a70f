import PhiEvents

extension NodesAnswer {
    /// The same bytes as `WireJSON.encode`, some ten times faster: `phi status --all` asks for all nodes.
    package var json: [UInt8] { json(fields: nil) }

    /// - Parameter fields: Of each node; nil for all.
    package func json(fields: Set<String>?) -> [UInt8] {
        var line = JSONLine()
        line.add("cursor", ifPresent: cursor)
        line.begin("nodes")
        line.add(nodes) { $0.write(fields, to: &$1) }
        if let others {
            line.begin("others")
            line.add(others) { counts, line in line.add(counts) { $0.write(to: &$1) } }
        }
        return line.end()
    }
}

extension NodesAnswer.Node {
    fileprivate func write(_ fields: Set<String>?, to line: inout JSONLine) {
        func isWanted(_ key: StaticString) -> Bool { fields?.contains(key.description) ?? true }
        func add(_ key: StaticString, ifPresent value: (some JSONWritable)?) {
            if isWanted(key) { line.add(key, ifPresent: value) }
        }
        func add(_ key: StaticString, pause: NodesAnswer.Pause?) {
            guard let pause, isWanted(key) else { return }
            line.begin(key)
            line.open()
            line.add("reason", ifPresent: pause.reason)
            line.add("seconds_left", ifPresent: pause.secondsLeft)
            line.close()
        }
        add("alert_pause", pause: alertPause)
        add("cause", ifPresent: cause)
        add("discarded", ifPresent: discarded)
        add("expected_seconds", ifPresent: expectedSeconds)
        add("group", ifPresent: group)
        add("incarnation", ifPresent: incarnation)
        add("job", ifPresent: job)
        add("key", ifPresent: key)
        if isWanted("labels") {
            line.begin("labels")
            line.add(labels) { $0.write(to: &$1) }
        }
        add("late", ifPresent: late)
        if isWanted("levels") {
            line.begin("levels")
            line.add(levels) { level, line in
                line.open()
                level.write(to: &line)
                line.close()
            }
        }
        add("life", ifPresent: life)
        add("lost", ifPresent: lost)
        add("missing", ifPresent: missing)
        add("node", ifPresent: node)
        add("pause", pause: pause)
        add("phi", ifPresent: phi)
        add("restarts", ifPresent: restarts)
        if let runs, isWanted("runs") {
            line.begin("runs")
            line.open()
            line.add("due", ifPresent: runs.due)
            line.add("ended", ifPresent: runs.ended)
            line.add("result", ifPresent: runs.result)
            line.add("started", ifPresent: runs.started)
            line.close()
        }
        add("samples", ifPresent: samples)
        add("sequence", ifPresent: sequence)
        add("silence_is_minimum", ifPresent: silenceIsMinimum)
        add("silence_seconds", ifPresent: silenceSeconds)
        add("since", ifPresent: since)
        add("state", ifPresent: state)
    }
}

extension NodesAnswer.Node.AtLevel {
    fileprivate func write(to line: inout JSONLine) {
        line.add("effective_phi", ifPresent: effectivePhi)
        line.add("seconds_left", ifPresent: secondsLeft)
        line.add("since", ifPresent: since)
        line.add("state", ifPresent: state)
        line.add("threshold_seconds", ifPresent: thresholdSeconds)
        line.add("verdict", ifPresent: verdict)
    }
}
