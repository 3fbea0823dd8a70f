import PhiTestSupport
import PhiTraces
import Testing

enum LogLayout: CaseIterable {
    case text, logfmt, json, journal

    /// A log of 40 rounds. Each has the given messages, and some have a request.
    fileprivate func log(_ messages: @escaping (_ round: Int) -> [String]) -> MadeTable {
        MadeTable(nil, Beat.ofOneNode) { beat in
            let requests = Array(repeating: "served a page", count: beat.number * beat.number % 7 % 3)
            let lines = messages(beat.number).map {
                line($0, at: beat, level: $0.contains("cannot") ? "ERROR" : "INFO")
            }
            return (lines + requests.map { line($0, at: beat, level: "INFO") }).joined(separator: "\n")
        }
    }

    private func line(_ message: String, at beat: Beat, level: String) -> String {
        switch self {
        case .text: "\(beat.iso) \(level) \(message)"
        case .logfmt: #"time=\#(beat.iso) level=\#(level) msg="\#(message)""#
        case .json: #"{"time":"\#(beat.iso)","level":"\#(level)","msg":"\#(message)"}"#
        case .journal:
            #"{"__REALTIME_TIMESTAMP":"\#(beat.unixMilliseconds)000","_HOSTNAME":"gw","MESSAGE":"\#(message)"}"#
        }
    }
}

@Suite struct `A log in any layout` {
    private static let outage = 20..<30

    @Test(arguments: LogLayout.allCases, ["alive, 7 jobs, 0 failed", "alive, jobs: 7, failed: 0"])
    func `may count no failures in its heartbeat`(layout: LogLayout, message: String) {
        layout.log { _ in [message] }.read().expect(Beat.ofOneNode)
    }

    @Test(arguments: LogLayout.allCases) func `shows that a counter of failures drops heartbeats`(layout: LogLayout) {
        let log = layout.log { ["alive, 7 jobs, \($0 / 30) failed"] }
        #expect(log.read().shows(row: "1 failed"))
        log.read(TraceOptions(statusColumn: "none")).expect(Beat.ofOneNode)
    }

    @Test(
        .slow, arguments: LogLayout.allCases,
        [
            ("heartbeat sent", "heartbeat failed"), ("heartbeat state=up", "heartbeat state=down"),
            ("heartbeat status=200", "heartbeat status=503"),
        ])
    func `has failed checks, also among the lines of a pattern`(layout: LogLayout, messages: (String, String)) {
        let log = layout.log { [Self.outage.contains($0) ? messages.1 : messages.0] }
        #expect(log.read().summary?.dropped[.failedCheck] == 10)
        #expect(log.read(TraceOptions(pattern: "heartbeat")).rows.count == 30)
    }

    @Test(arguments: [LogLayout.text, .logfmt, .json]) func `has no heartbeat in a regular error`(layout: LogLayout) {
        let log = layout.log { Self.outage.contains($0) ? ["cannot ping"] : ["cannot ping", "heartbeat of the pump"] }
        #expect(log.read().rows.count == 30)
    }

    @Test(.slow, arguments: LogLayout.allCases) func `names the word that may be a status`(layout: LogLayout) throws {
        let log = layout.log { round in
            (1...9).map { "heartbeat to web-\($0) \(Self.outage.contains(round) ? "skipped" : "acknowledged")" }
        }
        let column = try #require(log.read().summary?.unused.first).column
        let options = TraceOptions(statusColumn: column, successValues: ["acknowledged"], pattern: "heartbeat")
        #expect(log.read(options).rows.count == 9 * 30)
    }

    @Test(arguments: LogLayout.allCases) func `names the word that may be a node`(layout: LogLayout) {
        #expect(layout.log { ["worker-\($0 / 20) is alive"] }.read().shows())
    }

    @Test(arguments: LogLayout.allCases) func `keeps its kinds if a column of statuses is chosen`(layout: LogLayout) {
        layout.log { _ in ["heartbeat sent"] }.read(TraceOptions(statusColumn: "none")).expect(Beat.ofOneNode)
    }

    @Test func `has its own statuses before those that Phi adds`() {
        let log = MadeTable(nil, Beat.ofOneNode) {
            #"{"time":"\#($0.iso)","msg":"probe","status":"\#($0.number < 30 ? "ok" : "stale")"}"#
        }
        #expect(log.read(TraceOptions(successValues: ["ok"])).rows.count == 30)
    }
}
