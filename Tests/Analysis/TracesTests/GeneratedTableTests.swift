import PhiAccrual
import PhiTestSupport
import PhiTraces
import Testing

/// A table of known nodes among further columns, under misleading names or none. All follows from a seed.
private struct GeneratedTable {
    enum Schedule: CaseIterable {
        case ownPhases, polledWithPause, polledAtOnce, evenTurns
    }
    enum Further: CaseIterable {
        case reading, decimalComma, fewLevels, randomWord, constant, rowNumber, sequence, shortCounter
        /// It changes for good, changes among a few values, or is new after each outage.
        case place, knownPlace, session
        /// Several nodes share a value.
        case group
    }

    var text = ""
    /// The arrivals of each node, in milliseconds.
    var truth: Set<[Int]> = []
    /// Whether several nodes look like one that counts or takes turns.
    var isAmbiguous = false
    private var random: SplitMix64

    private static let names = [
        "id", "cell_id", "device", "sensor", "address", "name", "value", "type", "slice_id", "code", "no", "Spalte",
    ]
    private static let nodeNames: [@Sendable (Int) -> String] = [
        { "unit-\($0)" }, { "\($0 + 1)" }, { "\(($0 * 37 + 11) % 101)" }, { "10.0.0.\($0 + 1)" },
        { "70B3D57ED00\(String(4096 + $0 * 77, radix: 16))" }, { String(repeating: "ab", count: $0 + 1) },
    ]
    private static let interval = 60_000  // ms

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        let nodes = pick([1, 1, 2, 3, 5, 12, 30])
        let schedule = pick(Schedule.allCases)
        let beats = beats(of: nodes, schedule)
        let further = Further.allCases.shuffled(using: &random).prefix(number(0...4))
        var columns = further.map { cells(of: $0, beats) }
        let name = pick(Self.nodeNames)
        if nodes > 1 { columns.append(beats.map { name($0.node) }) }
        columns.shuffle(using: &random)
        let separator = pick([";", "\t", " "])
        let hasHeader = random.chance(0.6)
        if hasHeader {
            text = (["time"] + Self.names.shuffled(using: &random).prefix(columns.count)).joined(separator: separator)
            text += "\n"
        }
        for (row, beat) in beats.enumerated() {
            text += (["\(beat.unixMilliseconds)"] + columns.map { $0[row] }).joined(separator: separator) + "\n"
        }
        truth = Set(Dictionary(grouping: beats, by: \.node).values.map { $0.map(\.unixMilliseconds) })
        isAmbiguous = nodes == 1 ? further.contains(.shortCounter) : schedule == .evenTurns || schedule == .polledAtOnce
    }

    private mutating func beats(of nodes: Int, _ schedule: Schedule) -> [Beat] {
        let rounds = number(40...70)
        let loss = pick([0, 0, 0.03])
        var beats: [Beat] = []
        for node in 0..<nodes {
            let phase =
                switch schedule {
                case .ownPhases: node * node * Self.interval / (nodes * nodes) + number(0...200)
                case .polledWithPause: node * 1500
                case .polledAtOnce: 0
                case .evenTurns: node * Self.interval / nodes
                }
            let outage = number(20...4 * rounds)
            for round in 0..<rounds where !(outage..<outage + 8).contains(round) && !random.chance(loss) {
                let time = round * Self.interval + phase + number(0...50)
                beats.append(Beat(node: node, number: round, row: outage, milliseconds: time))
            }
        }
        return beats.sorted { $0.milliseconds < $1.milliseconds }
    }

    /// - Parameter beats: The `row` of each is the round in which its node's outage begins.
    private mutating func cells(of kind: Further, _ beats: [Beat]) -> [String] {
        let stay = number(5...25)
        return beats.enumerated().map { row, beat in
            switch kind {
            case .reading: "\(number(-110 ... -80))"
            case .decimalComma: random.chance(0.1) ? "21" : "2\(number(0...3)),\(number(11...99))"
            case .fewLevels: "\(number(2...4))"
            case .randomWord: pick(["red", "green", "blue"])
            case .constant: "7"
            case .rowNumber: "\(row + 1)"
            case .sequence: "\(beat.number)"
            case .shortCounter: "\(beat.number % 8)"
            case .place: "\(4100 + beat.number / stay * 13)"
            case .knownPlace: "c\(beat.number / stay % 3)"
            case .session: "26\(beat.node)x\(beat.number > beat.row ? 1 : 0)"
            case .group: "g\(beat.node / 3)"
            }
        }
    }

    private mutating func number(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }
    private mutating func pick<Element>(_ all: [Element]) -> Element { all[number(0...all.count - 1)] }
}

extension Reading {
    /// The arrivals of each node, in milliseconds.
    fileprivate var series: Set<[Int]> {
        Set(Dictionary(grouping: rows, by: \.node).values.map { $0.map { Int($0.arrival / 1_000_000) } })
    }

    /// The values of `--node-column` that its warnings name.
    fileprivate var advisedNodeColumns: [String] {
        let said = (summary?.warnings ?? []).joined(separator: "\n")
        return said.matches(of: /use --node-column (?:'([^']+)'|(\S+))/).compactMap { $0.1 ?? $0.2 }.map(String.init)
    }
}

@Suite struct `A generated table` {
    @Test(.slow, arguments: seeds(110, quickly: 12, kept: [43]))
    func `is read rightly, or else it is ambiguous and Phi names the option that does`(seed: UInt64) {
        let table = GeneratedTable(seed: seed)
        let reading = Reading(table.text)
        let shown: Comment = """
            \(table.text.prefix(300)) \(table.truth.count) nodes, \(reading.error as Any) \
            \(reading.summary?.facts as Any) \(reading.summary?.warnings as Any)
            """
        #expect(reading.summary?.dropped == [:], shown)
        guard reading.series != table.truth else { return }
        let advised = reading.advisedNodeColumns.map { Reading(table.text, options: TraceOptions(nodeColumn: $0)) }
        let isMended = advised.contains { $0.series == table.truth }
        #expect(table.isAmbiguous && isMended, shown)
    }

    @Test(arguments: [5, 12, 100]) func `has a node for each sensor that is polled in turn`(sensors: Int) {
        let beats = (0..<40 * sensors).map { row in
            Beat(node: row % sensors, number: 0, row: row, milliseconds: row / sensors * 60_000 + row % sensors * 400)
        }
        MadeTable(nil, beats) { "\($0.unixMilliseconds),\($0.node + 1)" }.read().expect(beats)
    }

    @Test(.slow, arguments: ["time,sensor", "time,room", nil], [4, 10])
    func `names the column of sensors that send bursts in turn`(header: String?, length: Int) {
        let beats = (0..<40 * 3 * length).map { row in
            let (round, place) = row.quotientAndRemainder(dividingBy: 3 * length)
            return Beat(node: place / length, number: 0, row: row, milliseconds: round * 300_000 + place * 2000)
        }
        let table = MadeTable(header, beats) { "\($0.unixMilliseconds),\(["hall", "attic", "garage"][$0.node])" }
        #expect(table.read().nodes.count == 1)
        let advised = table.read(TraceOptions(nodeColumn: table.read().advisedNodeColumns.first))
        #expect(advised.summary?.nodes.map(\.heartbeats) == Array(repeating: 40 * length, count: 3))
    }

    @Test(arguments: seeds(10, quickly: 2)) func `has one node whose counter starts again or turns over`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var restarting = ""
        var time = 1_742_216_707
        for _ in 0..<12 {
            for number in 1...Int.random(in: 40...60, using: &random) {
                time += 10
                restarting += "\(time),\(number)\n"
            }
            time += 200
        }
        #expect(Reading(restarting).nodes.count == 1 && Reading(restarting).summary?.columns?.sequence == "2")
        let jittery = (0..<600).map { "\(1_742_216_707 + 30 * $0 + .random(in: 0..<25, using: &random)),\($0 % 32)\n" }
        #expect(Reading(jittery.joined()).nodes.count == 1)
    }

    @Test func `has its nodes in a column that is called host, whatever their times are`() {
        let table = MadeTable("time,host", Beat.ofOneNode) { "\($0.iso),web-\($0.number / 20)" }
        #expect(table.read().nodes == ["web-0", "web-1"] && table.read().summary?.warnings == [])
        let other = Reading(table.text.replacing("host", with: "device"))
        #expect(other.nodes.count == 1 && other.advisedNodeColumns == ["device"])
    }

    @Test func `keeps its only host beside words that merely take turns`() {
        let table = MadeTable("time,host,led", Beat.ofOneNode) { "\($0.iso),pi,\(["red", "green"][$0.number % 2])" }
        table.read().expect(Beat.ofOneNode, warning: "--node-column led")
    }

    @Test(arguments: seeds(24, quickly: 4))
    func `has a node for each target and none for a coordinate, at once or with the advised option`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let targets = [
            ["ping_192.0.2.1", "ping_192.0.2.2", "ping_192.0.2.3"], ["10.0.0.1", "10.0.0.2", "10.0.0.3"],
            ["rtt_paris", "rtt_rome", "rtt_oslo"], ["paris", "rome", "oslo"],
        ][Int(seed % 4)]
        let position = [["latitude", "longitude"], ["Breite", "Länge"]].shuffled(using: &random)[0]
        let neverAnswers = random.chance(0.5)
        var text = (["time"] + position + targets).joined(separator: ",") + "\n"
        for row in 0..<200 {
            let answers = [true, !(80..<100).contains(row), !neverAnswers]
            let trips = answers.map { $0 ? "\(Int.random(in: 20...60, using: &random)).5" : "" }
            let place = (150..<155).contains(row) ? ["", ""] : ["48.\(1000 + row)", "11.\(5000 - 3 * row)"]
            text += (["\(1_742_216_707 + 5 * row)"] + place + trips).joined(separator: ",") + "\n"
        }
        var reading = Reading(text)
        if reading.nodes.count == 1 {
            reading = Reading(text, options: TraceOptions(nodeColumn: reading.advisedNodeColumns.first))
        }
        #expect(reading.summary?.nodes.map(\.name) == targets)
        #expect(reading.summary?.nodes.map(\.heartbeats) == [200, 180, neverAnswers ? 0 : 200])
    }

    @Test func `refuses a target that is no column`() {
        let table = MadeTable("time,web,db", Beat.ofOneNode) { "\($0.iso),1,1" }
        #expect(table.read(TraceOptions(nodeColumn: "headers:web,cache")).says("names no column"))
    }
}
