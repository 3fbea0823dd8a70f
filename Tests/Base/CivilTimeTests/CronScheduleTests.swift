import PhiCivilTime
import Testing

/// The expected starts are those of Debian's cron 3.0pl1-162, run under libfaketime in Europe/Berlin through both changes of 2024.
/// Each row has the minutes after midnight, until 04:20 in spring and 03:40 in autumn. Both days are Sundays.
@Suite struct `A cron schedule` {
    private static let midnights: [Int64] = [1_711_839_600, 1_729_980_000]  // March 31, and October 27

    @Test(
        arguments: [
            ("30 2 * * *", [120], [150]), ("0,30 2 * * *", [120], [120, 150]),
            ("30 1-3 * * *", [90, 120, 150], [90, 150, 270]),
            ("*/20 2 * * *", [], [120, 140, 160, 180, 200, 220]),
            ("30 * * * *", [30, 90, 150], [30, 90, 150, 210, 270]),
            ("30 */2 * * *", [30], [30, 150, 210]), ("@hourly", [0, 60, 120, 180], [0, 60, 120, 180, 240]),
            ("@daily", [0], [0]), ("@weekly", [0], [0]), ("45 1 * * SUN", [105], [105]), ("45 1 * * 7", [105], [105]),
            ("45 1 * mar,Oct *", [105], [105]), ("45 1 15 * 0", [105], [105]), ("45 1 */5 * 0", [105], []),
            ("45 1 27,31 * mon", [105], [105]), ("45 1 1-31 * mon", [105], [105]), ("45 1 * * */2", [105], [105]),
        ] as [(String, [Int64], [Int64])])
    func `begins when Debian's cron does`(text: String, spring: [Int64], autumn: [Int64]) throws {
        let (schedule, zone) = (try CronSchedule(parsing: text), try CivilZone(named: "Europe/Berlin"))
        for (midnight, (expected, minutes)) in zip(
            Self.midnights, [(spring, 200), (autumn, 280)] as [([Int64], Int64)])
        {
            let starts = sequence(first: midnight - 1) { schedule.nextStart(after: $0, in: zone) }.dropFirst()
            #expect(Array(starts.prefix { $0 < midnight + 60 * minutes }).map { ($0 - midnight) / 60 } == expected)
        }
    }

    @Test(arguments: [
        "45 1 * * sat-sun", "45 1 * * sunday", "5/0 1 * * *", "@reboot", "0 0 30 2 *", "1-2-3 * * * *", "* * * *",
    ])
    func `is refused where that cron never runs it at a time`(text: String) {
        #expect(throws: InvalidSchedule.self) { try CronSchedule(parsing: text) }
    }

    @Test(arguments: [
        ("*/5 * * * *", 300), ("0 6 * * 1-5", 259_200), ("0 9-17 * * *", 57_600), ("@monthly", 2_678_400),
    ])
    func `knows its longest gap`(text: String, seconds: Int64) throws {
        #expect(try CronSchedule(parsing: text).longestGap == seconds)
    }
}
