import PhiArrivals
import PhiTraces
import Testing

@Suite struct `A column of arrival times` {
    @Test func `is one node with heartbeats numbered from 0, and without copies`() {
        let reading = Reading("1732188912.5\n1732188913.25\n1732188913.25\n1732188915\n")
        #expect(reading.error == nil)
        #expect(reading.nodes == ["node"])
        #expect(reading.rows.map(\.sequence) == [0, 1, 2] && reading.summary?.repeated == 1)
        #expect(reading.rows.allSatisfy { $0.node == 0 && $0.sent == nil })
        #expect(
            reading.rows.map(\.arrival) == [
                1_732_188_912_500_000_000, 1_732_188_913_250_000_000, 1_732_188_915_000_000_000,
            ])
    }
    @Test(arguments: [
        ("0", 0), ("-0", 0), ("-0.5", -500_000_000), (".25", 250_000_000), ("7.", 7_000_000_000),
        ("1732188912.123456789", 1_732_188_912_123_456_789), ("00001.000000001", 1_000_000_001),
        // Numbers as numpy writes them.
        ("1.732188912123456717e+09", 1_732_188_912_123_456_717), ("1E-9", 1), ("12e3", 12_000_000_000_000),
        // Fractions of a nanosecond are rounded.
        ("0.0000000014", 1), ("0.0000000015", 2), ("-0.0000000015", -2), ("0.00000000099999", 1), ("1e-400", 0),
        ("4e-10", 0), ("6e-10", 1), ("0e999999999", 0),
        ("9223372036.854775807", .max), ("-9223372036.854775808", .min),
        ("  17.5\t", 17_500_000_000),
    ]) func `is parsed exactly, rounded to nanoseconds`(text: String, nanoseconds: Int64) {
        let reading = Reading(text + "\n")
        #expect(reading.error == nil)
        #expect(reading.rows.map(\.arrival) == [nanoseconds])
    }
    @Test(arguments: [
        ("1732188912", TimeUnit.seconds), ("1732188912000", .milliseconds), ("1732188912000000", .microseconds),
        ("1732188912000000000", .nanoseconds), ("1732188912000.0", .milliseconds),
    ]) func `uses the unit of the option or the header`(text: String, unit: TimeUnit) {
        #expect(Reading(text, options: TraceOptions(unit: unit)).rows.map(\.arrival) == [1_732_188_912_000_000_000])
        #expect(Reading("time_\(unit.rawValue)\n" + text).rows.map(\.arrival) == [1_732_188_912_000_000_000])
        #expect(Reading("arrival_\(unit.rawValue)\n" + text, options: TraceOptions(unit: unit)).rows.count == 1)
    }
    @Test(arguments: ["time", "timestamp", "Timestamp", "arrival", "arrival_time", "arrivals", "TIME_S", "time_stamps"])
    func `may have a header`(header: String) {
        let reading = Reading("# recorded on a Monday\n\(header)\n5\n# a remark\n6.5\n")
        #expect(reading.error == nil)
        #expect(reading.rows.map(\.arrival) == [5_000_000_000, 6_500_000_000])
    }
    @Test func `may be the last column of a trace`() {
        let trace = longTrace(rows: 100)
        let column = trace.text.split(separator: "\n").map {
            $0.split(separator: ",", omittingEmptySubsequences: false)[3]
        }
        #expect(Reading(column.joined(separator: "\n")).rows.map(\.arrival) == trace.rows.map(\.arrival))
    }
    @Test(arguments: ["", "\n", "\r\n", "\n\n\n"]) func `may end in blank lines`(end: String) {
        #expect(Reading("5\r\n6" + end).rows.count == 2)
        #expect(Reading("\u{FEFF}5\n6" + end).error == nil)
    }

    @Test(arguments: ["x", "1 2", "inf", "0x1p3", "1e", "1e+-5", "--1", ".", "1.2.3", "7\0"])
    func `with a bad row is reported with its line and the valid form`(line: String) {
        let error = Reading("5.5\n\(line)\n6.5\n").error
        #expect(error?.line == 2 && error?.reason.contains("must be one number, in seconds") == true, "\(error as Any)")
    }
    @Test func `asks for the unit of numbers that are too large for seconds, and no times since 1970`() {
        let reason = Reading("73218891212300\n73218891212400\n").error?.reason
        #expect(reason?.contains("longer than 292 years") == true && reason?.contains("--unit") == true)
    }
    @Test func `cannot have a header that contradicts the unit option, unless an option names the column`() {
        let text = "# x\narrival_ns\n5\n"
        let reason = Reading(text, options: TraceOptions(unit: .milliseconds)).error?.reason
        #expect(
            reason?.hasPrefix(#"the header "arrival_ns" has the unit nanoseconds, but --unit is milliseconds"#) == true)
        let confirmed = Reading(text, options: TraceOptions(unit: .milliseconds, timeColumn: "1"))
        #expect(confirmed.rows.map(\.arrival) == [5_000_000])
    }
    @Test func `has a unit option that CSV traces ignore`() {
        #expect(Reading(header + "a,1,,5\n", options: TraceOptions(unit: .seconds)).rows.map(\.arrival) == [5])
    }
    @Test(arguments: [
        "hello\n", "{\n", "node\n", "timely.\n", "a long time ago\n", "[{}]\n", "[\n", "1,2\n", "1 2\n", "-\n",
        "\0\0\0\0",
    ])
    func `is not prose or any other list`(text: String) {
        #expect(Reading(text).error != nil)
    }
    @Test func `is not a list of gaps`() {
        var gaps = ""
        for row in 0..<40 {
            let eighths = Double(row * 7 % 3)
            let thirds = Double(row % 2)
            gaps += "\(1 + eighths / 8 + thirds / 3)\n"
        }
        #expect(Reading(gaps).error?.reason.contains("do not advance") == true)
    }
}
