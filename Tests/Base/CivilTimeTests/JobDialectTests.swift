import PhiCivilTime
import Testing

@Suite struct `The schedule of another scheduler` {
    @Test(arguments: [
        ("20/15 * * * *", "20,35,50 * * * *"), ("0 3 ? * mon", "0 3 * * 1"), ("0 3 1/10 * ?", "0 3 1,11,21,31 * *"),
        ("0 3 * * 1/2", "0 3 * * 1,3,5"),
    ])
    func `is read if cron has no other meaning for it`(text: String, meaning: String) throws {
        let schedule = try CronSchedule(parsing: text)
        let plain = try CronSchedule(parsing: meaning)
        for time in stride(from: 0, to: 40 * 86_400, by: 20_011) as StrideTo<Int64> {
            #expect(schedule.nextStart(after: time, in: .utc) == plain.nextStart(after: time, in: .utc))
        }
    }

    @Test(arguments: [
        "weekly", "Mon..Fri *-*-* 03:00:00", "*-*-01 04:30", "@every 1h", "0 15 10 * * ?", "cron(0 3 * * ? *)",
        "0 3 * * sat-sun", "CRON_TZ=Asia/Tokyo 0 3 * * *", "0 3 L * *", "0 0 3 ? * 2", "",
    ])
    func `is otherwise refused with the form to write`(text: String) {
        let error = #expect(throws: InvalidSchedule.self) { try CronSchedule(parsing: text) }
        #expect(error?.description.contains("write minute, hour, day, month, and weekday") == true)
    }
}

@Suite struct `The zone of a job` {
    @Test(arguments: [
        ("Asia/Tokyo", "JST-9", "Asia/Tokyo"), ("Etc/UTC", "JST-9", "+09:00"), ("Old/Name", "JST-9", "Old/Name"),
        ("Asia/Tokyo", "X-100", "Asia/Tokyo"),
    ])
    func `follows the rule of the job's machine`(name: String, rule: String, shown: String) throws {
        let zone = try CivilZone(ofJob: name, rule: rule)
        #expect(zone.name == shown && zone.offset(1_800_000_000) == 9 * 3600)
    }

    @Test(arguments: ["Berlin1", "EST", "CET-1CEST"]) func `is not guessed`(name: String) {
        #expect(throws: InvalidTimeOption.self) { try CivilZone(ofJob: name, rule: nil) }
    }
}
