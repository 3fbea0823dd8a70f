import PhiAccrual
import Testing

@testable import PhiEvents
@testable import PhiRequests

/// Gives each field a random value, so that a new field cannot be left out.
private struct RandomFields: JSONFields {
    static var isReading: Bool { true }
    var random: SplitMix64

    private static let texts = [
        "", "sequence", "events", "φ ü", "\u{FEFF}a", "a\"}],\\", "\n\u{1}", "{", "suspected", "cluster", "hold",
        "group", "left", "2026-12-30T01:02:03.5Z",
    ]
    private static let others = [
        "0", "7", "-12", "0.125", "3.2000000001", "1e-07", "1800000000000", "true", "false", "[]", #"["a","\""]"#,
        #"[{"name":"a","state":"waiting"},{"name":"]","state":"failing"}]"#,
    ]
    private static let values = texts.compactMap { try? WireJSON.encode($0) } + others.map { Array($0.utf8) }

    private mutating func pick<Value: JSONScalar>() -> Value? {
        Self.values.shuffled(using: &random).lazy.compactMap { try? WireJSON.decode(Value.self, from: $0) }.first
    }

    mutating func field<Value: JSONScalar>(_ key: StaticString, _ value: inout Value) { value = pick() ?? value }
    mutating func field<Value: JSONScalar>(_ key: StaticString, _ value: inout Value?) {
        if Bool.random(using: &random) { value = pick() }
    }
    mutating func field(_ key: StaticString, _ object: inout some JSONObject) { object.visit(&self) }
    mutating func field<Object: JSONObject>(_ key: StaticString, _ object: inout Object?) {
        if Bool.random(using: &random) { object = make(Object.self) }
    }
    mutating func field<Value: JSONScalar>(_ key: StaticString, _ values: inout [String: Value]) {
        for name in Self.texts.shuffled(using: &random).prefix(.random(in: 0...3, using: &random)) {
            values[name] = pick()
        }
    }
    func constant(_ key: StaticString, _ text: String) {}

    mutating func make<Object: JSONObject>(_ type: Object.Type) -> Object {
        var object = Object()
        object.visit(&self)
        return object
    }

    mutating func event() -> EventMessage {
        Bool.random(using: &random) ? .transition(make(TransitionMessage.self)) : .notice(make(NoticeMessage.self))
    }

    mutating func damaged(_ json: [UInt8]) -> [UInt8] {
        let start = Int.random(in: json.indices, using: &random)
        let insertion = Array(#"{}[]":,\-0.e "#.utf8).shuffled(using: &random).prefix(
            .random(in: 0...1, using: &random))
        let cut: Int = [0, 1, 1, 12, .max].randomElement(using: &random) ?? 0
        var damaged = json
        damaged.replaceSubrange(json[start...].prefix(cut).indices, with: insertion)
        return damaged
    }
}

@Suite struct `The published bytes of an event` {
    private var fields = RandomFields(random: SplitMix64(seed: 1))

    @Test mutating func `are read without the general decoder`() {
        for _ in 0..<100 {
            let transition = fields.make(TransitionMessage.self)
            let notice = fields.make(NoticeMessage.self)
            #expect(JSONLineReader.read(TransitionMessage.self, from: JSONFieldWriter.json(transition)) == transition)
            #expect(JSONLineReader.read(NoticeMessage.self, from: JSONFieldWriter.json(notice)) == notice)
        }
    }

    @Test mutating func `mean the same as to the general decoder, however they are changed`() {
        for _ in 0..<50 {
            let original = fields.event().json
            for json in (0..<60).map({ _ in fields.damaged(original) }) {
                #expect(
                    (try? EventMessage(json: json)) == (try? WireJSON.decode(EventMessage.self, from: json)),
                    "\(String(decoding: json, as: UTF8.self))")
            }
        }
    }

    @Test(arguments: [0, 1, 30]) mutating func `stay as they are in a reply`(count: Int) throws {
        let events = (0..<count).map { _ in fields.event() }
        let list = events.map { String(decoding: $0.json, as: UTF8.self) }.joined(separator: ", ")
        let json = Array(
            #"{"id":4,"ok":{"epoch":1,"events": [\#(list)],"later":[{"sequence":1}],"more":true,"through":9}}"#.utf8)
        let reply = try #require(EventsReply(json))
        #expect(reply.frame.id == 4 && reply.frame.ok?.through == 9)
        #expect(
            reply.events.map(\.json) == events.map(\.json)
                && reply.events.map(\.sequence) == events.map(\.place.sequence))
        struct Numbered: Codable { let sequence: UInt64 }
        for changed in (0..<100).map({ _ in fields.damaged(json) }) {
            let found = EventsReply(changed)?.events.map(\.sequence)
            guard let general = try? WireJSON.decode(ControlReply<EventsAnswer<Numbered>>.self, from: changed).ok else {
                continue
            }
            #expect(found == general.events.map(\.sequence))
        }
    }
}
