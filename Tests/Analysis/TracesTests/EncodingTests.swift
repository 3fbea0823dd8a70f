import PhiAccrual
import PhiTestSupport
import PhiTraces
import Testing

/// How a file is saved never changes its samples. Bytes that are no text are harmless where Phi does not look, and an error where it does.
@Suite struct `The encoding of a trace` {
    private enum Format: CaseIterable {
        case commas, semicolons, headerless, json, log, pattern, checks, headers

        var options: TraceOptions {
            switch self {
            case .pattern: TraceOptions(pattern: #"from (\w+-\d)"#)
            case .headers: TraceOptions(nodeColumn: "headers")
            default: TraceOptions()
            }
        }

        /// - Parameter note: Text that Phi does not use.
        func lines(names: [String], note: String) -> [String] {
            func rows(_ line: (Beat, String) -> String) -> [String] { Beat.all.map { line($0, names[$0.node]) } }
            switch self {
            case .commas:
                let header = "time,host,note \(note)"
                let body = rows { "\($0.seconds),\($1),\(note)" }
                return [header] + body.prefix(60) + [header] + body.dropFirst(60)
            case .semicolons:
                return ["time;host;note"] + rows { "\($0.seconds.replacing(".", with: ","));\($1);\(note)" }
            case .headerless: return rows { "\($0.iso)\t\($1)" } + ["# \(note)"]
            case .json: return rows { #"{"time":"\#($0.iso)","host":"\#($1)","note \#(note)":"\#(note)"}"# }
            case .log, .pattern: return rows { "\($0.iso) INFO heartbeat from \($1) near \(note)" }
            case .checks: return ["time,host,status,note"] + rows { "\($0.iso),\($1),ok,\(note)" }
            case .headers:
                let body = rows { beat, _ in beat.iso + (0..<3).map { $0 == beat.node ? ",1" : "," }.joined() }
                return ["time," + names.joined(separator: ",")] + body + ["# \(note)"]
            }
        }
    }

    /// A way to save a file. It writes something that is no text for `¤`, and something else for `¦`.
    private struct Saving {
        enum Encoding: CaseIterable { case utf8, markedUTF8, utf16LittleEndian, utf16BigEndian }
        var encoding = Encoding.utf8
        var lineEnd = "\n"
        var isCompressed = false
        /// Above ASCII, and no continuation of each other.
        var strayBytes: [Character: UInt8] = ["¤": 0xFC, "¦": 0xE4]

        init() {}

        init(seed: UInt64) {
            var random = SplitMix64(seed: seed)
            encoding = Encoding.allCases[Int(seed % 4)]
            lineEnd = ["\n", "\r\n", "\r"][Int.random(in: 0..<3, using: &random)]
            isCompressed = Bool.random(using: &random)
            strayBytes = ["¤": .random(in: 0x80...0xDF, using: &random), "¦": .random(in: 0xE0...0xFF, using: &random)]
        }

        func read(_ lines: [String], _ options: TraceOptions = TraceOptions()) throws -> Reading {
            let text = (encoding == .utf8 ? "" : "\u{FEFF}") + lines.map { $0 + lineEnd }.joined()
            let saved = text.flatMap(bytes)
            return Reading(isCompressed ? try gzipped(bytes: saved) : saved, options: options)
        }

        private func bytes(of character: Character) -> [UInt8] {
            let stray = strayBytes[character]
            if encoding == .utf8 || encoding == .markedUTF8 { return stray.map { [$0] } ?? Array(character.utf8) }
            let units = stray.map { [0xDC00 + UInt16($0)] } ?? Array(character.utf16)
            return units.flatMap { unit in
                let bytes = [UInt8(unit >> 8), UInt8(unit & 0xFF)]
                return encoding == .utf16BigEndian ? bytes : bytes.reversed()
            }
        }
    }

    private static let seeds: Range<UInt64> = 0..<4

    private func expectRefusal(_ reading: Reading, at line: Int, _ context: Any) {
        #expect(reading.error?.line == line, "\(context): \(reading.error as Any)")
        #expect(reading.error?.description.hasSuffix("save the file as UTF-8") == true, "\(context)")
    }

    @Test(.slow, arguments: Format.allCases.indices) func `does not change its samples`(index: Int) throws {
        let format = Format.allCases[index]
        let names = ["Склад-1", "Tür-2", "倉庫-3"]
        let clean = try Saving().read(Format.commas.lines(names: names, note: "door"))
        try #require(clean.nodes == names && clean.rows.count == Beat.all.count)
        for seed in Self.seeds {
            let saving = Saving(seed: seed + UInt64(index * Self.seeds.count))
            for note in ["door", "T¤r¦"] {
                let reading = try saving.read(format.lines(names: names, note: note), format.options)
                #expect(reading.error == nil, "\(format), \(saving)")
                #expect(reading.nodes == names && reading.rows == clean.rows, "\(format), \(saving)")
                #expect(reading.summary?.warnings == [], "\(format), \(saving)")
            }
        }
    }

    @Test(.slow, arguments: Format.allCases.indices) func `is an error at the first name that is no text`(index: Int)
        throws
    {
        let format = Format.allCases[index]
        // In each list, two names differ only in bytes that are no text.
        for names in [["hall-1", "B¤ro-2", "B¦ro-2"], ["¤-1", "¦-1", "hall-3"]] {
            let lines = format.lines(names: names, note: "door")
            let first = try #require(lines.firstIndex { $0.contains("¤") }) + 1
            for seed in Self.seeds {
                let saving = Saving(seed: seed + UInt64(index * Self.seeds.count))
                expectRefusal(try saving.read(lines, format.options), at: first, (format, names, saving))
            }
        }
    }

    @Test(arguments: ["ok", "down"]) func `is an error in the name of a node with a single row`(status: String) throws {
        var lines = Format.checks.lines(names: ["a-1", "a-2", "a-3"], note: "door")
        lines.insert("\(Beat.all[50].iso),B¤ro,\(status),door", at: 51)
        expectRefusal(try Saving().read(lines), at: 52, status)
    }

    @Test func `is an error in the unit of a time`() throws {
        let lines = ["Halle S¤d", "time (¤s),host"] + Beat.all.map { "\($0.milliseconds)000,\($0.name)" }
        expectRefusal(try Saving().read(lines), at: 2, "µs")
    }

    @Test func `is an error in a status that an option names`() throws {
        let lines = ["time,host,state"] + Beat.all.map { "\($0.iso),\($0.name),l¦uft" }
        let options = TraceOptions(statusColumn: "state", successValues: ["läuft"])
        expectRefusal(try Saving().read(lines, options), at: 2, "läuft")
    }

    @Test func `may have the replacement character as a character of a name`() throws {
        let names = ["a\u{FFFD}-1", "a-2", "a-3"]
        for format in [Format.commas, .json, .headers] {
            #expect(try Saving().read(format.lines(names: names, note: "door"), format.options).nodes == names)
        }
    }

    @Test func `is reported, and is not guessed`() {
        let text = Format.commas.lines(names: ["a-1", "a-2", "a-3"], note: "door").joined(separator: "\n")
        let wide: [UInt8] = text.utf8.flatMap { [$0, 0] }
        let wider: [UInt8] = text.utf8.flatMap { [$0, 0, 0, 0] }
        #expect(Reading([0xFF, 0xFE] + wide).summary?.encoding == "UTF-16LE")
        expectRefusal(Reading(wide), at: 1, "UTF-16 without a mark")
        expectRefusal(Reading([0xFF, 0xFE, 0, 0] + wider), at: 1, "UTF-32")
    }
}
