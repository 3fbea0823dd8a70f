import PhiEvents
import PhiWatching
import Testing

struct `A time for people` {
    @Test(arguments: [
        ("2026-12-19T04:05:06.007890123Z", 3, "04:05:06.007 UTC"),
        ("2026-12-19T23:59:59.999999999Z", 0, "23:59:59 UTC"),
        ("2026-12-18T00:00:00Z", 9, "2026-12-18 00:00:00.000000000 UTC"),
        ("2027-12-19T01:02:03.45Z", 1, "2027-12-19 01:02:03.4 UTC"),
    ])
    func `has its date unless that is today`(time: String, decimals: Int, text: String) throws {
        let times = TimeText(isUTC: true, today: try #require(Timestamp("2026-12-19T12:00:00Z")))
        #expect(times.format(try #require(Timestamp(time)), decimals: decimals) == text)
    }
}
