import Foundation
import PhiHeartbeatProtocol
import Testing

@testable import PhiAccrual

@Suite struct `A JSON key of version 0.1.0` {
    private static let keys = FormerName.all.compactMap { name -> (FormerName, FormerName.Document)? in
        if case .json(let document) = name.place { (name, document) } else { nil }
    }
    private func adding(_ document: FormerName.Document, _ json: String) -> String {
        String(decoding: document.addingFormerKeys(to: Array(json.utf8)), as: UTF8.self)
    }

    @Test(arguments: keys) func `follows its present key`(name: FormerName, document: FormerName.Document) {
        let (parent, member) = (name.parent ?? "any", "\"\(name.present)\":[1e-05,null]")
        let repeated = name.isWritten ? ",\"\(name.former)\":[1e-05,null]" : ""
        #expect(adding(document, "{\"\(parent)\":{\(member)}}") == "{\"\(parent)\":{\(member)\(repeated)}}")
        #expect(
            adding(document, "{\"\(parent)\":[{},{\(member),\"z\":1}]}")
                == "{\"\(parent)\":[{},{\(member)\(repeated),\"z\":1}]}")
    }

    @Test func `is repeated within a repeated value`() {
        let inner = #"{"timeout_seconds":2,"wait_seconds":2}"#
        #expect(
            adding(.comparison, #"{"hold_out":{"timeout_seconds":2}}"#) == #"{"hold_out":\#(inner),"halves":\#(inner)}"#
        )
    }

    @Test(arguments: [
        #"{"malformed":{"duplicate":1},"min_seconds":1}"#, #"{"folder":"state_store","a":["state_store"]}"#,
        #"{"folder":"\\","lost":"\",\"state_store\":1"}"#, #"{"a":[],"b":{},"c":[[],[true]]}"#, "[", #"{"a"#, "",
    ])
    func `is added nowhere else`(json: String) { #expect(adding(.status, json) == json) }

    @Test func `is not counted twice by a client`() throws {
        let status = StatusAnswer(
            epoch: 1, sequence: 2, uptimeSeconds: 3, levels: [], nodes: 4,
            heartbeats: ["fresh": 5, "duplicate": 6, "out-of-order": 7, "stale-incarnation": 8], malformed: [:],
            timestampUncertaintySeconds: 0.5, endpoints: [:], stateStore: .init(folder: "state", events: 9, lost: nil))
        let json = try FormerName.Document.status.json(status)
        #expect(String(decoding: json, as: UTF8.self).contains(#""duplicate":6,"repeated":6,"#))
        #expect(try WireJSON.decode(StatusAnswer.self, from: json) == status)
        // A detector of version 0.2.0 writes no former keys.
        #expect(try WireJSON.decode(StatusAnswer.self, from: WireJSON.encode(status)) == status)
    }

    @Test(arguments: [7_500_000_000, nil] as [Int64?])
    func `is among the numbers of a budget that cannot be met`(timeout: Int64?) throws {
        let notice = Notice(
            code: .budgetInfeasible, key: NodeKey(rawValue: 1), node: try NodeIdentity(group: "lab", name: "a"),
            incarnation: 1, at: Instant(nanoseconds: 0),
            shortfall: BudgetShortfall(mistakesPerHeartbeat: 0.004, possibleWithin: timeout))
        let place = EventPosition(epoch: 1, sequence: 1, previous: 0, at: Timestamp(unixNanoseconds: 0))
        let numbers = NoticeMessage(notice, levels: [], at: place).numbers
        #expect(numbers["needed_seconds"] == timeout?.seconds && numbers["possible_within_seconds"] == timeout?.seconds)
    }
}

@Suite struct `The changelog` {
    @Test func `has every former name in a row with its present one`() throws {
        let root = (1...4).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let text = try String(contentsOf: root.appendingPathComponent("CHANGELOG.md"), encoding: .utf8)
        let rows = text.split(separator: "\n").filter { $0.hasSuffix("|") }
        for name in FormerName.all {
            #expect(rows.contains { $0.contains("\(name.former)`") && $0.contains("\(name.present)`") }, "\(name)")
        }
    }
}
