import PhiAccrual
import Testing

@Suite struct `A duration in text` {
    @Test(
        arguments: [
            ("250ms", .milliseconds(250)), ("1.5s", .milliseconds(1500)), ("30m", .seconds(1800)),
            ("24h", .seconds(86_400)),
            ("7d", .seconds(604_800)), ("5us", .microseconds(5)), ("5µs", .microseconds(5)), ("1ns", .nanoseconds(1)),
            ("0s", .zero), ("1h30m", .seconds(5400)), (" 5 min ", .seconds(300)),
            ("1 Hour 0.5s", .milliseconds(3_600_500)),
            ("2w", .seconds(1_209_600)), ("1y", .seconds(31_536_000)), ("30S", .seconds(30)),
        ] as [(String, Duration)])
    func `is parsed`(text: String, duration: Duration) throws {
        #expect(try Duration(parsing: text) == duration)
    }
    @Test(arguments: [
        "", "s", "1", "1 0s", "-1s", "+1s", "1M", "1e3s", "1..5s", "1,5s", "1s1s", "1m1h", "1h30", "infs", "nans", "٣s",
    ])
    func `is refused without a unit or with anything else`(text: String) {
        let error = #expect(throws: InvalidDuration.self) { try Duration(parsing: text) }
        #expect(
            error?.description
                == "\"\(text)\" is not a duration: write a number with its unit, such as 250ms, 1s, 2m, 24h, or 7d")
    }
    @Test(arguments: ["293y", "106752d", "292y 292d", String(repeating: "9", count: 400) + "s"])
    func `is refused if it is too long`(text: String) {
        let error = #expect(throws: InvalidDuration.self) { try Duration(parsing: text) }
        #expect(error?.description.contains("too long") == true)
    }
}
