import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiZeroMQ
import Testing

@testable import PhiDetectorService

@Suite struct `A field that a request ignores` {
    private struct Reply: Decodable {
        var id: Int64
        var error: ControlError?
        var ignored: [String]?
    }

    private func outline(_ json: String) -> RequestOutline { RequestOutline(of: Array(json.utf8)) }
    private func listed(_ json: String) throws -> [String]? {
        try WireJSON.decode(Reply.self, from: outline(json).reply(.success(Array("{}".utf8)))).ignored
    }

    @Test(arguments: [
        (#""do":"tune","level":"suspect","policy":"phi=3","grop":"g1""#, "group"),
        (#""do":"tune","level":"suspect","unset":true,"Group":"g1""#, "group"),
        (#""do":"tune","level":"suspect","policy":"phi=3","nodes":"db/*""#, "node"),
        (#""do":"tune","level":"suspect","policy":"phi=3","grp":"db""#, "group"),
        (#""do":"tune","level":"suspect","policy":"phi=3","nodeName":"db/a""#, "node"),
        (#""do":"tune","levl":"suspect","policy":"phi=3""#, "level"),
        (#""do":"pause","group":"db","seconds":5,"label":["zone=a"]"#, "labels"),
        (#""do":"pause","node":"db/a","seconds":5,"untilHeard":true"#, "until_heard"),
        (#""do":"resume","nodes":"*","groups":["db"]"#, "group"),
        (#""do":"forget","group":"db","lables":["zone=a"]"#, "labels"), (#""do":"record","On":true"#, "on"),
    ]) func `refuses a change if it resembles one of its fields`(fields: String, meant: String) throws {
        let refusal = try #require(outline("{\(fields)}").refusal)
        #expect(refusal.code == .malformed && refusal.message.hasSuffix("did you mean \"\(meant)\"?"))
    }

    @Test(arguments: [
        (#""do":"tune","level":"suspect","policy":"phi=3","labels":["zone=a"]"#, "labels"),
        (#""do":"resume","group":"db","state":"suspected""#, "state"),
        (#""do":"pause","group":"db","seconds":5,"level":"evict""#, "level"),
        (#""do":"record","on":true,"group":"db""#, "group"),
    ]) func `refuses a change if it restricts other requests`(fields: String, name: String) {
        #expect(outline("{\(fields)}").refusal?.message.contains("cannot be restricted by \"\(name)\"") == true)
    }

    @Test(arguments: [
        (#""do":"pause","node":"db/a","seconds":5,"trace_id":{"a":[1]},"user":"me""#, ["trace_id", "user"]),
        (#""do":"resume","node":"db/a","seconds":5,"reason":"done""#, ["reason", "seconds"]),
        (#""do":"tune","nod":"db/a""#, ["nod"]), (#""do":"what-if","policy":"phi=3","grop":"db""#, ["grop"]),
        (#""do":"nodes","label":["a"]"#, ["label"]), (#""do":"nodes","node":"db/a","state":"new""#, ["state"]),
        (#""do":"history","limit":5"#, ["limit"]), (#""do":"events","since":"x","epok":1"#, ["epok"]),
    ]) func `is otherwise only listed`(fields: String, names: [String]) throws {
        #expect(outline("{\(fields)}").refusal == nil)
        #expect(try listed("{\(fields)}") == names)
    }

    @Test(arguments: [
        #"{"id":1,"do":"forget","node":"db/a","state":null,"grop":null}"#, #"{"do":"dance","steps":3}"#, "[]", "{",
    ]) func `needs a value and a known request`(json: String) throws {
        #expect(outline(json).refusal == nil)
        #expect(try listed(json) == nil)
    }

    @Test func `is listed escaped, and within bounds`() throws {
        let long = String(repeating: "\\u001b", count: 500)
        let many = (100..<300).map { #""x\#($0)":0"# }.joined(separator: ",")
        let names = try #require(try listed(#"{"do":"status","\#(long)":0,"a\"\n":0,\#(many)}"#))
        #expect(names.count == 16 && names[0].hasPrefix("\\u{1b}") && names[0].utf8.count == 64)
        #expect(names[1...2] == ["a\"\\u{a}", "x100"])
        #expect(outline(#"{"do":"forget","node":"db/a",\#(many)}"#).refusal?.message.contains("200 unknown") == true)
    }

    /// Keeps the list of fields in step with the parser.
    @Test(arguments: ControlFrame.Action.allCases)
    func `is exactly one that has no effect`(action: ControlFrame.Action) throws {
        let values = [
            "since": "3", "epoch": "4", "prefix": #""e1/""#, "cursor": "5", "limit": "6", "node": #""db/b""#,
            "from": #""2026-01-01T00:00:00Z""#, "to": #""2026-01-02T00:00:00Z""#, "nodes": #""db/*""#,
            "group": #""edge""#, "level": #""evict""#, "policy": #""phi=4""#, "unset": "true", "seconds": "7",
            "labels": #"["a"]"#, "until_heard": "true", "reason": #""why""#, "on": "false", "state": #""new""#,
            "fields": #"["phi"]"#, "order": #""name""#, "buckets": "8", "outages": "9", "own": "true",
            "having": #"["pause"]"#, "review": "true",
        ]
        let frame = ControlFrame(id: 0, action: "")
        let fieldCount = ([frame, frame.pauseFlags, frame.listing] as [Any]).reduce(0) {
            $0 + Mirror(reflecting: $1).children.count
        }
        // `id`, `do`, and the two structures themselves have no values.
        #expect(values.count + 4 == fieldCount)
        let needed = ["node": #""db/a""#, "seconds": "1", "level": #""suspect""#, "policy": #""phi=3""#, "on": "true"]
            .filter { action.fields.contains($0.key) && action != .nodes && (action != .whatIf || $0.key != "node") }
        func request(_ fields: [String: String]) -> ControlRequest? {
            let json = #"{"do":"\#(action.rawValue)""# + fields.map { #","\#($0)":\#($1)"# }.joined() + "}"
            return try? ControlFrame.reading(Array(json.utf8)).request()
        }
        let plain = try #require(request(needed))
        let effective = values.filter { request(needed.merging([$0.key: $0.value]) { $1 }) != plain }
        // The answer to `wait` has no events, so the limit of its query does nothing.
        #expect(Set(effective.keys).subtracting(action == .wait ? ["limit"] : []) == Set(action.fields))
    }

    @Test func `is listed by the socket in answers and errors, and a refused change is not made`() throws {
        let stage = try Stage()
        defer { stage.service.stop() }
        let socket = try Socket(.dealer, in: Context())
        try socket.connect(to: stage.control)
        var poller = Poller()
        poller.add(socket)
        func ask(_ json: String) throws -> String {
            try socket.send([Array(json.utf8)])
            #expect(try poller.wait(timeoutMilliseconds: 60_000) == 1)
            let frames = try socket.receiveMultipart()
            return String(decoding: frames?.last ?? [], as: UTF8.self)
        }
        let before = try ask(#"{"do":"tune"}"#)
        #expect(before.hasPrefix(#"{"id":0,"ok":"#) && !before.contains("ignored"))
        let refused = try ask(#"{"id":3,"do":"tune","level":"suspect","policy":"phi=3","grop":"g1"}"#)
        #expect(
            refused == #"""
                {"error":{"code":"malformed","message":"request \"tune\" changed nothing: it has no field \"grop\"; \#
                did you mean \"group\"?"},"id":3,"ignored":["grop"]}
                """#)
        #expect(try ask(#"{"do":"tune"}"#) == before)
        for (fields, code) in [
            (#""do":"status""#, nil), (#""do":"events""#, nil), (#""do":"forget","node":"a/b""#, .unknownNode),
            (#""do":"pause""#, .malformed),
        ] as [(String, ControlError.Code?)] {
            let reply = try WireJSON.decode(Reply.self, from: ask(#"{"id":4,\#(fields),"trace":1}"#).utf8)
            #expect(reply.id == 4 && reply.error?.code == code && reply.ignored == ["trace"])
        }
    }
}
