import Foundation
import PhiArrivals
import PhiTestSupport
import PhiTraces
import Testing

private let columns = "node,seq,sent_ns,arrival_ns"
private let openings =
    "a trace must be a table with a column of times, such as \(columns), output of 'ping -D', JSON Lines, "
    + "a log whose lines begin with a time, or a packet capture"

@Suite struct `A malformed trace` {
    @Test(arguments: [
        ("a,1,,x", #"arrival_ns must be a whole number of nanoseconds, found "x""#),
        ("a,1,,12.5", #"arrival_ns must be a whole number of nanoseconds, found "12.5""#),
        ("a,1,,", #"arrival_ns must be a whole number of nanoseconds, found """#),
        ("a,1,,-", #"arrival_ns must be a whole number of nanoseconds, found "-""#),
        ("a,1,5s,7", #"sent_ns must be empty or a whole number of nanoseconds, found "5s""#),
        ("a,,,7", #"seq must be a whole number, found """#),
        (
            "a,9223372036854775808,,7",
            "seq must be a whole number from -9223372036854775808 to 9223372036854775807, "
                + #"found "9223372036854775808""#
        ),
        (
            "a,1,,-9223372036854775809",
            "arrival_ns must be a whole number of nanoseconds from -9223372036854775808 to 9223372036854775807, "
                + #"found "-9223372036854775809""#
        ),
        (
            "a,1,99999999999999999999999999,7",
            "sent_ns must be empty or a whole number of nanoseconds from -9223372036854775808 to "
                + #"9223372036854775807, found "99999999999999999999999999""#
        ),
        (
            "a,1,,18446744073709551616",
            "arrival_ns must be a whole number of nanoseconds from -9223372036854775808 to 9223372036854775807, "
                + #"found "18446744073709551616""#
        ),
        ("a,1,7", "the line must have the 4 fields \(columns), found 3"),
        ("a,1,,7,8", "the line must have the 4 fields \(columns), found 5"),
        ("a", "the line must have the 4 fields \(columns), found 1"),
        (",1,,7", #"node must be 1 to 255 bytes of UTF-8 without control characters, found """#),
        ("a\u{1B}[2J,1,,7", #"node must be 1 to 255 bytes of UTF-8 without control characters, found "a\u{1B}[2J""#),
        ("a\u{85},1,,7", #"node must be 1 to 255 bytes of UTF-8 without control characters, found "a\u{0085}""#),
    ]) func `is reported with its line and the valid form`(line: String, reason: String) {
        let reading = Reading(streaming: Array((header + "good,1,,0\n\(line)\ngood,2,,9\n").utf8))
        #expect(reading.rows.count == 1)
        #expect(reading.error?.description == Reading(lines: "good,1,,0", line, "good,2,,9").error?.description)
        #expect(reading.error?.description == "trace.csv, line 3: \(reason)")
        #expect(reading.error?.description == "trace.csv, line 3: " + reason)
    }
    @Test(arguments: [
        ("a,1,", "the line must have the 4 fields \(columns), found 3"),
        ("a,1,,", #"arrival_ns must be a whole number of nanoseconds, found """#),
        ("a,1,,12", "its time is a fraction of the time before it: remove the line, or end it"),
        ("go", "the line must have the 4 fields \(columns), found 1"),
    ]) func `may be torn at its end`(end: String, reason: String) {
        let reading = Reading(header + "good,1,,100\n" + end)
        #expect(reading.error?.line == 3)
        #expect(reading.error?.reason == "the last line has no line end, so it may be incomplete: " + reason)
    }
    @Test func `may be prose, or no text`() {
        let found = Reading("What a day,\nwhat a night\n").error
        #expect(found?.description == #"trace.csv, line 1: \#(openings), found "What a day,""#)
        #expect(Reading([UInt8](repeating: 0x89, count: 100_000)).error?.line == 1)
        #expect(
            Reading([7, 1, 2, 3, 200, 0, 0, 0, 0, 5, 99]).error?.reason
                == "\(openings), found binary data: if it is text, save the file as UTF-8")
    }
    @Test(arguments: [header, "node,seq,sent_ns,arrival_ns", header + "\n", "time,host\n", "timestamp\n"])
    func `may have only a header`(text: String) {
        #expect(Reading(text).error?.reason.hasPrefix("the file has no heartbeats") == true)
        #expect(Reading(streaming: Array(text.utf8)).error == Reading(text).error)
    }
    @Test(arguments: [false, true]) func `may be a recording`(isPacked: Bool) throws {
        let magic: [UInt8] = [0x89] + Array("PHIREC\n".utf8) + [6, 0, 0, 0]
        let reason = Reading(isPacked ? try gzipped(bytes: magic) : magic).error?.reason
        #expect(reason?.hasPrefix("this is a recording") == true && reason?.contains("gzip") == true)
    }
    @Test(arguments: ["", "\u{FEFF}"]) func `may be empty`(text: String) {
        #expect(Reading(text).error?.description == "trace.csv: \(openings), found an empty file")
    }
    @Test func `may have a name that is too long`() {
        let longest = String(repeating: "n", count: 255)
        #expect(Reading(lines: "\(longest),1,,0").error == nil)
        #expect(Reading(lines: "\(longest)n,1,,0").error?.line == 2)
    }
    @Test func `may have a line that is too long`() {
        let reason = "the line is longer than the maximum of 1 MiB"
        let longest = "a,1,," + String(repeating: "0", count: (1 << 20) - 5)
        #expect(Reading(lines: longest + "\r").rows.count == 1)
        #expect(Reading(header + longest).rows.count == 1)
        #expect(Reading(lines: "a,1,,1", longest + "0").error == TraceError(file: "trace.csv", line: 3, reason: reason))
        #expect(Reading(String(repeating: "x", count: 3 << 20)).error?.reason == reason)
    }
    @Test func `may be a path that is no readable file`() throws {
        let folder = FileManager.default.temporaryDirectory.path
        #expect(Reading(path: folder).error?.reason == "cannot be read: Is a directory")
        let missing = folder + "/no such trace.csv"
        #expect(Reading(path: missing).error?.description == missing + ": cannot be opened: No such file or directory")
        #expect(Reading(path: "").error?.reason == "cannot be opened: No such file or directory")
        #expect(Reading(path: "/dev/null\0").error?.reason == "cannot be opened: its name contains a zero byte")
    }
    @Test(.enabled(if: geteuid() != 0, "root may read everything"))
    func `may be a file without read permission`() {
        let error = withFile(of: [], permissions: 0) { Reading(path: $0).error }
        #expect(error?.reason == "cannot be opened: Permission denied")
    }
    @Test func `gives the same error on the next call`() throws {
        let lines = try withFile(of: Array((header + "a,1,,x\na,2,,7\n").utf8)) { path in
            var reader = try TraceReader(path: path, presumesOrder: true)
            return (0..<2).map { _ in
                do throws(TraceError) { return try reader.next()?.node } catch { return error.line }
            }
        }
        #expect(lines == [2, 2])
    }
    @Test(arguments: seeds(300, quickly: 60)) func `never traps, whatever its bytes are`(seed: UInt64) {
        var bytes = Array(longTrace(rows: 30).text.utf8)
        var state = seed
        for _ in 0...(seed % 4) {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            bytes[Int(state >> 33) % bytes.count] = UInt8(truncatingIfNeeded: state >> 24)
        }
        let reading = Reading(bytes)
        #expect(
            reading.error != nil || reading.rows.count >= 29 || reading.summary?.leftOut.isEmpty == false
                || reading.says("dropped"))
    }
}
