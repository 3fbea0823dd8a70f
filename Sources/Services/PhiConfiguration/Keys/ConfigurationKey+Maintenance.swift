import PhiAccrual
import PhiEvents
import PhiRequests

extension ConfigurationKey {
    static let maintenance = ConfigurationKey(
        "maintenance",
        ValueCodec(
            parse: { builder, value, _ in builder.parseMaintenance(value) },
            print: { text, _ in text.addMaintenance() },
            isEqual: { $0.maintenance == $1.maintenance }),
        reload: .applied(\.maintenance) { new, old in
            "maintenance now lists \(counted(new.count, "window")) (before: \(old.count))"
        },
        meaning: """
            Maintenance windows: regular times at which nodes are paused. Each has `cron` (minute, hour, day, month, \
            and weekday at which it begins), `for` (its duration), the nodes by `group`, `node`, \
            or `label` (see [Selecting nodes](#selecting-nodes)), and optionally `timezone`, such as `Europe/Berlin` (default: that of the machine). \
            With `alerts_only: true`, the nodes are suspected as usual, and only their alerts wait.
            """, default: "none")
}

extension ConfigurationBuilder {
    fileprivate mutating func parseMaintenance(_ value: RawValue) {
        guard let items = value.string?.asSwitch == false ? [] : value.items else {
            return report(
                value, "maintenance", expected: "a list of windows, such as [{group: db, cron: '0 3 * * 0', for: 1h}]")
        }
        let before = problems.count
        let windows = items.compactMap { window(in: $0) }
        if problems.count == before { set("maintenance", \.maintenance, windows, at: value.location) }
    }

    /// Nil if the item was reported as invalid.
    private mutating func window(in item: RawValue) -> MaintenanceWindow? {
        var nodes = NodeSelection()
        var lists: [String: [String]] = [:]
        var (schedule, duration, timeZone): (CronSchedule?, Duration?, WindowZone?) = (nil, nil, nil)
        var isAlertsOnly = false
        let before = problems.count
        entries(
            of: item, "each item of maintenance",
            expected: "a mapping with the keys cron, for, and group, node, or label",
            keys: ["group", "node", "label", "cron", "for", "timezone", "alerts_only"]
        ) { builder, key, value in
            let selects = ["group", "node", "label"].contains(key)
            let items = value.items.flatMap { selects && key != "label" && !$0.isEmpty ? $0 : nil } ?? [value]
            let texts = items.compactMap { builder.text(of: $0, "maintenance.\(key)", expected: "text") }
            guard let text = texts.first else { return }
            do {
                switch key {
                case _ where selects:
                    lists[key] = texts
                    nodes = try NodeSelection(
                        groups: lists["group"] ?? [], nodes: lists["node"] ?? [], labels: lists["label"] ?? [])
                    try nodes.requireLimit()
                case "cron": schedule = try CronSchedule(parsing: text)
                case "for": duration = try Duration(parsing: text)
                case "alerts_only":
                    guard let flag = text.asFlag else {
                        return builder.report(value, "maintenance.alerts_only", expected: "true or false")
                    }
                    isAlertsOnly = flag
                default: timeZone = try WindowZone(named: text)
                }
            } catch let error as ControlError { builder.report(value.location, error.message) } catch {
                builder.report(value.location, "\(error)")
            }
        }
        guard problems.count == before else { return nil }
        guard let schedule, let duration, nodes != NodeSelection() else {
            report(item.location, "a window of maintenance needs cron, for, and group, node, or label")
            return nil
        }
        guard duration > .zero, duration <= PauseRequest.maxDuration else {
            report(item.location, "invalid duration of a maintenance window: it must be above 0 and at most 366d")
            return nil
        }
        return MaintenanceWindow(
            nodes: nodes, schedule: schedule, duration: duration, timeZone: timeZone, isAlertsOnly: isAlertsOnly)
    }
}

extension ConfigurationText {
    fileprivate mutating func addMaintenance() {
        add(
            "maintenance",
            mappings: configuration.maintenance.map { window in
                let nodes = window.nodes
                let values: [(String, String?)] = [
                    ("group", nodes.groups.text), ("node", nodes.names.text),
                    ("label", nodes.labels.first?.description), ("cron", window.schedule.description),
                    ("for", window.duration.notation), ("timezone", window.timeZone?.name),
                    ("alerts_only", window.isAlertsOnly ? "true" : nil),
                ]
                return values.compactMap { key, value in value.map { (key, $0) } }
            })
    }
}
