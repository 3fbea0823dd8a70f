import PhiAccrual
import PhiEvents
import PhiRequests
import PhiWatching
import Testing

@testable import PhiCommands

private func time(_ seconds: Int64) -> Timestamp { Timestamp(unixNanoseconds: seconds * 1_000_000_000) }

private func incident(_ kind: Incident.Kind, _ summary: String, nodes: [String], count: Int? = nil) -> Incident {
    var incident = Incident()
    (incident.id, incident.kind, incident.summary, incident.began) = (kind.rawValue, kind, summary, time(60))
    (incident.nodes, incident.count) = (nodes, count ?? nodes.count)
    incident.node = kind == .node ? "any" : nil
    incident.groups = Set(nodes.map { String($0.prefix { $0 != "/" }) }).sorted()
    return incident
}

@Suite struct `The table of incidents` {
    private let table = IncidentTable(times: TimeText(isUTC: true, today: time(0)), now: time(660))
    private let lone = incident(.node, "db/a\u{7} is down", nodes: ["db/a"])
    private let rack = incident(.domain, "a rack is down", nodes: (1...6).map { "web/\($0)" }, count: 150)

    @Test func `has the largest open incident first, and then how the others ended`() {
        var ended = lone
        (ended.ended, ended.endReason, ended.summary) = (time(100), .left, "it left")
        let lines = table.lines(IncidentsAnswer(open: [lone, rack], closed: [ended]))
        #expect(
            lines.map { $0.split(separator: " ").joined(separator: " ") } == [
                "STATE BEGAN DURATION ID SUMMARY", "open 00:01:00 UTC 10 min domain a rack is down",
                "web/1, web/2, web/3, web/4, web/5, and 145 more", "open 00:01:00 UTC 10 min node db/a\\u{7} is down",
                "left 00:01:00 UTC 40 s node it left",
            ])
        #expect(table.lines(IncidentsAnswer(open: [], closed: [])) == ["no open incident"])
    }

    @Test func `leaves room for the nodes in the status`() {
        let lines = table.headlines(Array(repeating: lone, count: 500))
        #expect(lines.count == 11 && lines.last == "… and 490 more incidents: see 'phi incidents'")
    }

    @Test func `keeps what may concern the selected nodes`() throws {
        let all = [lone, rack, incident(.blind, "overloaded", nodes: [])]
        func kinds(groups: [String] = [], nodes: [String] = [], labels: [String] = []) throws -> [Incident.Kind] {
            try all.filter(NodeSelection(groups: groups, nodes: nodes, labels: labels).concerns).map(\.kind)
        }
        #expect(try kinds() == [.node, .domain, .blind])
        #expect(try kinds(groups: ["db"]) == [.node, .blind])
        #expect(try kinds(nodes: ["web/149"]) == [.domain, .blind])
        #expect(try kinds(labels: ["zone"]) == [.blind])
    }
}

@Suite struct `A degraded node` {
    private func node(_ name: String, timeout: Double, every: Double = 1, samples: Int = 100) -> DegradedNode.Peer? {
        guard let identity = try? NodeIdentity(group: "web", name: name) else { return nil }
        return DegradedNode.Peer(identity, timeout: timeout, interval: every, samples: samples, isSelected: name == "d")
    }
    private func degraded(_ other: DegradedNode.Peer?) -> [String] {
        let peers = ["a", "b", "c"].map { node($0, timeout: 3) } + [other]
        return DegradedNode.all(among: peers.compactMap(\.self)).map(\.sentence)
    }

    @Test func `has a timeout far beyond that of its group`() {
        #expect(
            degraded(node("d", timeout: 15)) == [
                "web/d is degraded: its timeout has grown to 15 s, and 3 s is usual in its group"
            ])
        #expect(degraded(node("d", timeout: 6)).isEmpty)
    }

    @Test func `is not one that is young, sends at another rate, or is not selected`() {
        #expect(degraded(node("d", timeout: 15, samples: 5)).isEmpty)
        #expect(degraded(node("d", timeout: 30, every: 10)).isEmpty)
        #expect(degraded(node("d", timeout: 1, every: 0.01)).isEmpty)
        #expect(degraded(node("e", timeout: 15)).isEmpty)
    }
}
