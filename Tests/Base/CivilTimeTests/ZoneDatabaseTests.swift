import Foundation
import PhiPlatform
import Testing

@testable import PhiCivilTime

@Suite struct `The time zone database` {
    private static let folder = ZoneDirectory.path ?? ""
    /// One zone for each different rule at the end of a file, so that the test stays quick.
    private static let names: [String] = {
        var names: [ArraySlice<UInt8>: String] = [:]
        for name in (FileManager.default.subpaths(atPath: folder) ?? []).sorted() where name.first?.isUppercase == true
        {
            guard let bytes = FileManager.default.contents(atPath: "\(folder)/\(name)").map(Array.init),
                bytes.starts(with: "TZif".utf8), let rule = bytes.split(separator: UInt8(ascii: "\n")).last
            else { continue }
            names[rule] = name
        }
        return names.values.sorted()
    }()

    /// The offsets that the C library gives, which `date` prints as `+hh:mm:ss`.
    private func offsets(in zone: String, at times: [Int64]) throws -> [Int64] {
        let input = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try times.map { "@\($0)\n" }.joined().write(to: input, atomically: false, encoding: .utf8)
        defer { try? FileManager.default.removeItem(at: input) }
        let (date, output) = (Process(), Pipe())
        date.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        date.arguments = ["TZ=\(zone)", "date", "--file=\(input.path)", "+%::z"]
        date.standardOutput = output
        try date.run()
        let lines = output.fileHandleForReading.readDataToEndOfFile().split(separator: UInt8(ascii: "\n"))
        return lines.map { line in
            let parts = String(decoding: line.dropFirst(), as: UTF8.self).split(separator: ":").compactMap { Int64($0) }
            return (line.first == UInt8(ascii: "-") ? -1 : 1) * parts.reduce(0) { 60 * $0 + $1 }
        }
    }

    /// Instants about a month apart, and the two seconds around each change between them.
    private func instants(from start: Int64, in zone: CivilZone) -> [Int64] {
        let step = 2_600_003
        return stride(from: start, to: 2_600_000_000, by: step).flatMap { time in
            guard zone.offset(time) != zone.offset(time + Int64(step)) else { return [time] }
            let change = zone.firstChange(after: time, until: time + Int64(step))
            return [time, change - 1, change]
        }
    }

    @Test func `gives the offsets that the C library gives, also beyond the tables`() throws {
        #expect(Self.names.count > 50)
        for name in Self.names {
            let zone = try #require(ZoneDatabase.zone(named: name), "\(name)")
            let times = instants(from: -100_000_000, in: zone)
            let isEqual = try times.map(zone.offset) == offsets(in: name, at: times)
            #expect(isEqual, "\(name)")
        }
    }

    @Test(arguments: ["AAA-3:30BBB,J79/24,J263/24", "AAA3BBB2:30,59/-1:15,300", "<+03>-3<+04>,M12.5.6/50,M2.5.1"])
    func `reads rules that no zone has at present`(text: String) throws {
        let rule = try #require(ZoneRule(Array(text.utf8)[...]))
        let zone = CivilZone(name: text) { rule.offset(at: $0) }
        let times = instants(from: 1_700_000_000, in: zone).filter {
            CivilDay(daysSince1970: $0 / 86_400).month % 11 != 1
        }
        let isEqual = try times.map(zone.offset) == offsets(in: text, at: times)
        #expect(isEqual)
    }

    @Test func `refuses a file that is cut short, and survives any changed byte`() throws {
        let bytes = Array(try #require(FileManager.default.contents(atPath: Self.folder + "/Pacific/Fiji")))
        for index in bytes.indices {
            #expect(ZoneFile(Array(bytes[..<index])) == nil)
            for value: UInt8 in [0, 0x39, 0x7F, 0xFF] {
                var changed = bytes
                changed[index] = value
                let offsets = [Int64.min, 0, .max].compactMap { ZoneFile(changed)?.offset(at: $0) }
                #expect(offsets.allSatisfy { abs($0) < 8 * 86_400 })
            }
        }
    }

    @Test(arguments: [
        "Europe", "Europe/", "/Europe/Berlin", "Europe/../UTC", "./UTC", "right/Europe/Berlin", "zone.tab",
    ])
    func `has no zone by the name of another file`(name: String) { #expect(ZoneDatabase.zone(named: name) == nil) }

    @Test func `finds a zone in any case, and spells it as the database does`() {
        #expect(ZoneDirectory.file(named: "europe/BERLIN")?.name == "Europe/Berlin")
        #expect(ZoneDirectory.file(named: "America/Argentina") == nil)
    }

    @Test(.enabled(if: ZoneDirectory.file(named: "right/Europe/Berlin") != nil, "needs the zones with leap seconds"))
    func `names the file of a zone that it cannot use`() {
        let error = #expect(throws: InvalidTimeOption.self) { try CivilZone(named: "right/Europe/Berlin") }
        #expect(String(describing: error).contains("/right/Europe/Berlin cannot be read, is damaged, or counts"))
    }
}
