import PhiAccrual
import PhiCommandSupport
import PhiEvents
import PhiRequests
import PhiWatching

/// Incidents for people.
struct IncidentTable {
    private static let maxListed = 10
    private static let maxNamedNodes = 5

    let times: TimeText
    let now: Timestamp
    var listsAll = false
    /// Whether it lists each ended incident of its answer, and not only the last ones.
    var listsPeriod = false

    /// For `phi incidents`: the open ones, and then the ended ones. Of those, the one that began last comes first.
    func lines(_ answer: IncidentsAnswer) -> [String] {
        let closed = answer.closed.reversed().prefix(listsAll || listsPeriod ? .max : Self.maxListed).sorted {
            $0.began > $1.began
        }
        let listed = Self.byUrgency(answer.open) + closed
        let head =
            answer.open.isEmpty
            ? [listsPeriod && closed.isEmpty ? "no incident in this period" : "no open incident"] : []
        guard !listed.isEmpty else { return head }
        let rows = listed.flatMap { incident in
            let row = [
                Self.state(of: incident), times.format(incident.began), duration(of: incident), incident.id,
                incident.cause ?? incident.summary,
            ]
            let remarks = [
                incident.host, nodes(of: incident), pause(of: incident), Self.receivers(of: incident),
                Self.untold(of: incident),
                incident.cause.map { _ in "ended: \(incident.summary)" },
            ]
            let details = remarks.compactMap(\.self) + incident.runs
            return [row] + details.map { ["", "", "", "", $0] }
        }
        let table = aligned(
            [["STATE", "BEGAN", "DURATION", "ID", "SUMMARY"]] + rows.map { $0.map(\.escapingControls) })
        let rest = answer.closed.count - closed.count
        return head + table + (rest > 0 ? ["… and \(counted(rest, "more ended incident")): use --all"] : [])
    }

    /// For `phi status`.
    func headlines(_ open: [Incident]) -> [String] {
        let lines = Self.byUrgency(open).prefix(Self.maxListed).map { incident in
            let title = incident.isSilenced ? Colour.amber("silenced incident") : Colour.red("incident")
            let untold = Self.untold(of: incident).map { " (\(Colour.amber($0.escapingControls)))" } ?? ""
            return "\(title) since \(times.format(incident.began)): \(incident.summary.escapingControls)\(untold)"
        }
        let rest = open.count - lines.count
        return lines + (rest > 0 ? ["… and \(counted(rest, "more incident")): see 'phi incidents'"] : [])
    }

    /// For `phi status`.
    func lines(_ dropped: [DroppedNode]) -> [String] {
        let lines = dropped.prefix(listsAll ? .max : Self.maxListed).map { node in
            let pause = node.pausedUntil.map { ", paused until \(times.format($0))" } ?? ""
            return "\(node.group)/\(node.node) is down since \(times.format(node.since)), and no longer watched\(pause)"
                .escapingControls
        }
        let rest = dropped.count - lines.count
        return lines + (rest > 0 ? ["… and \(counted(rest, "more such node")): use --all"] : [])
    }

    /// What nobody has silenced comes first, and then a blind detector and what has the most nodes.
    private static func byUrgency(_ open: [Incident]) -> [Incident] {
        func rank(_ incident: Incident) -> (Int, Int, Int, Timestamp) {
            let kind = incident.kind == .blind ? 0 : incident.kind == .group ? 1 : 2
            return (incident.isSilenced ? 1 : 0, kind, -max(0, incident.count), incident.began)
        }
        return open.sorted { rank($0) < rank($1) }
    }

    private static func receivers(of incident: Incident) -> String? {
        guard let all = incident.receipts?.all, !all.isEmpty else { return nil }
        return "receivers: " + all.map { "\($0.name) (\($0.state.rawValue))" }.joined(separator: ", ")
    }

    private static func untold(of incident: Incident) -> String? {
        if incident.receipts?.all.isEmpty == true { return "no one is told, because no receiver selects it" }
        guard let first = incident.unselected.first else { return nil }
        let isOne = incident.unselected.count == 1
        return
            "no one is told of \(first)\(isOne ? "" : " and other nodes"), because no receiver selects \(isOne ? "it" : "them")"
    }

    private static func state(of incident: Incident) -> String {
        incident.endReason?.rawValue ?? (incident.isSilenced ? "silenced" : "open")
    }

    private func duration(of incident: Incident) -> String {
        let time = (incident.ended ?? now).unixNanoseconds.subtractingSaturated(incident.began.unixNanoseconds)
        let seconds = max(0, time) / 1_000_000_000
        return switch seconds {
        case ..<120: "\(seconds) s"
        case ..<7200: "\(seconds / 60) min"
        case ..<172_800: "\(seconds / 3600) h"
        default: "\(seconds / 86_400) d"
        }
    }

    private func pause(of incident: Incident) -> String? {
        incident.pause.map { "paused until \(times.format($0.until))" + ($0.reason.isEmpty ? "" : ": \($0.reason)") }
    }

    /// Nil if the summary names them all.
    private func nodes(of incident: Incident) -> String? {
        guard !incident.nodes.isEmpty, incident.count > 1 || incident.node == nil else { return nil }
        let named = incident.nodes.prefix(listsAll ? .max : Self.maxNamedNodes)
        return named.joined(separator: ", ")
            + (incident.count > named.count ? ", and \(incident.count - named.count) more" : "")
    }
}
