import PhiCivilTime
import Testing

/// 2025-03-17 13:05:07 UTC.
let monday: Int64 = 1_742_216_707

func withBytes<Value>(_ text: String, _ body: (UnsafeRawBufferPointer) throws -> Value) rethrows -> Value {
    try Array(text.utf8).withUnsafeBytes(body)
}

extension TimeReader {
    init(format: String? = nil, zone: String? = nil, now: Int64 = monday + 86_400) throws {
        let (format, zone) = (try format.map(TimeFormat.init(parsing:)), try zone.map(CivilZone.init(named:)))
        self.init(TimeNotation(format: format, zone: zone, now: now))
    }

    mutating func seconds(_ text: String) throws -> Int64 {
        try withBytes(text) { try nanoseconds($0) } / 1_000_000_000
    }
}

@Suite struct `A written time` {
    @Test(arguments: [
        "2025-03-17T13:05:07Z", "2025-03-17t14:05:07+01:00", "2025-03-17 08:05:07-0500", "2025-03-17 13:05:07+00",
        "2025-03-17T14:05:07.0Z+0100",
        "2025-03-17 18:35:07 +05:30", "2025/3/17 13:5:7", " 2025.03.17 13:05:07 ", "2025. 3. 17. 13:05:07",
        "2025年3月17日 13:05:07", "20250317T130507Z", "20250317130507", "20250317_130507", "2025-03-17_13-05-07",
        "2025-03-17-13.05.07", "2025-Mar-17 13:05:07", "17.03.2025 14:05:07 CET", "17.03.25 13:05:07",
        "17. März 2025 13:05:07", "17-03-2025 13:05:07", "17/Mar/2025:13:05:07 +0000", "17-MAR-25 01.05.07 PM",
        "03/17/25 1:05:07 PM", "3/17/2025, 1:05:07\u{202F}PM", "3/17/2025 9:05:07 a.m. EDT", "Mon 03/17/2025  13:05:07",
        "13:05:07 17/03/2025", "Mon, 17 Mar 2025 13:05:07 GMT", "Mon Mar 17 13:05:07 2025",
        "Mon Mar 17 02:05:07 PM CET 2025", "Monday, March 17th, 2025 at 1:05:07pm", "Mar 17, 2025 @ 13:05:07",
        "lun. 17 mars 2025 13:05:07", "Mar 17 13:05:07", "03-17 13:05:07", "17.03. 13:05:07",
        "2025-03-17 14:05:07 +0100 CET m=+0.001", "2025-03-17T14:05:07+01:00[Europe/Berlin]",
        "Mon Mar 17 2025 14:05:07 GMT+0100 (Central European Standard Time)",
    ]) func `is the same instant in every notation`(text: String) throws {
        var reader = TimeReader()
        #expect(try reader.seconds(text) == monday)
        #expect(withBytes(text, reader.shape) == .dateAndTime)
    }

    @Test(
        arguments: [
            ("00:00:01.5", 1_500_000_000), ("0:00:01,25", 1_250_000_000), ("00:00:01:007", 1_007_000_000),
            ("00:00:00.1234567899", 123_456_789), ("12:00 AM", 0), ("12:01 PM", 43_260_000_000_000),
            ("6pm", 64_800_000_000_000), ("23:59:60", 86_400_000_000_000),
        ] as [(String, Int64)]) func `of day counts from midnight`(text: String, nanoseconds: Int64) throws
    {
        var reader = TimeReader()
        #expect(try withBytes(text) { try reader.nanoseconds($0) } == nanoseconds)
    }

    @Test(arguments: [
        "", "7", "21.5", "17.03", "1742216707", "1742216707123", "20250317", "10.10.10.10", "00:11:22:33:44:55",
        "05:07.1",
        "3/4", "May", "unit-1", "2025-03-17 13", "2025-03-17 13:05:07 XYZ", "2025-03-17 13:05:07+25:00", "25:00",
        "2025-02-30",
    ]) func `is not found in other cells`(text: String) throws {
        #expect(withBytes(text, TimeReader().shape) == nil)
    }

    @Test(arguments: [
        ("2025-02-29", InvalidTime.noSuchDay), ("31/04/2025", .noSuchDay), ("13/13/2025", .noSuchDay),
        ("Feb 30 10:00", .noSuchDay), ("2025-03-17 24:00", .noSuchTimeOfDay), ("13:05 AM", .noSuchTimeOfDay),
        ("9999-12-31 23:59:59-23:59", .outOfRange), ("0000-01-01", .outOfRange),
    ]) func `that is impossible is refused with the cause`(text: String, cause: InvalidTime) throws {
        var reader = try TimeReader(zone: "Europe/Berlin")
        #expect(throws: cause) { try reader.seconds(text) }
    }

    @Test(arguments: [
        ("13:05:07", " 64 bytes"), ("13:05:07", " 10.10.10.10"), ("2025-03-17 13:05:07,123", " INFO"),
        ("2025-03-17 13:05:07", ",42,up"), ("2025-03-17 13:05:07", " -12 dBm"), ("Mar 17 13:05:07", " 2025 up"),
        ("Mar 17 13:05:07", " pm-1 up"), ("Mar 17 13:05:07", " west up"), ("Mon Mar 17 13:05:07 UTC 2025", ": up"),
        ("2025-03-17T13:05:07+0000", " [main] up"),
    ]) func `ends where its line goes on`(time: String, rest: String) throws {
        #expect(withBytes(time + rest, TimeReader().length) == time.utf8.count)
    }

    @Test(arguments: [
        ("20250317", "130507"), ("2025-03-17 00:00:00", "1899-12-30 13:05:07"), ("3/17/25", "1:05:07 PM"),
    ])
    func `may be in two cells`(date: String, time: String) throws {
        var reader = TimeReader()
        let found = try withBytes(date) { date in try withBytes(time) { try reader.nanoseconds(date: date, time: $0) } }
        #expect(found == monday * 1_000_000_000)
    }

    @Test(arguments: ["2025-03-17", "17/03/2025", "3/17/25", "17 Mar 2025"]) func `may be a date alone`(text: String) {
        #expect(withBytes(text, TimeReader().shape) == .date)
    }

    @Test func `with an abbreviation of several zones is in the stated one`() throws {
        var (china, unknown) = (try TimeReader(zone: "Asia/Shanghai"), TimeReader())
        #expect(try china.seconds("2025-03-17 21:05:07 CST") == monday)
        #expect(try unknown.seconds("2025-03-17 07:05:07 CST") == monday)
    }
}

@Suite struct `A format of times` {
    @Test(arguments: [
        ("%d/%m/%Y %H:%M:%S", "17/03/2025  13:05:07.5"), ("%y%m%d%H%M%S", "250317130507"),
        ("%FT%T.%3N%:z", "2025-03-17T14:05:07.000+01:00"), ("%Y-%j %T", "2025-076 13:05:07"), ("@%s", "@1742216707.5"),
        ("%a %-d %B %Y, %r", "Mon 17 March 2025, 01:05:07 PM"), ("I%m%d %H:%M:%.S", "I0317 13:05:07.123"),
        ("yyyy-MM-dd'T'HH:mm:ss.SSSX", "2025-03-17T13:05:07.000Z"), ("DD/MM/YY hh:mm:ss", "17/03/25 13:05:07"),
        ("year-first", "25/03/17 13:05:07"),
    ]) func `reads what it describes`(format: String, text: String) throws {
        var reader = try TimeReader(format: format)
        #expect(try reader.seconds(text) == monday)
    }

    @Test func `refuses another notation`() throws {
        var (pattern, order) = (try TimeReader(format: "%F %R"), try TimeReader(format: "month-first"))
        #expect(throws: InvalidTime.otherFormat) { try pattern.seconds("2025-03-17 13:05:07") }
        #expect(throws: InvalidTime.noSuchDay) { try order.seconds("17/03/2025") }
    }

    @Test(arguments: ["", "iso", "%", "%Q", "%Y", "%d %H:%M", "%d/%M/%Y %H:%M", "%F %F"])
    func `must describe one time`(format: String) {
        #expect(throws: InvalidTimeOption.self) { try TimeFormat(parsing: format) }
    }
}

@Suite struct `The name of a zone` {
    @Test(
        arguments: [
            ("UTC", 0), ("utc", 0), ("+05:30", 19_800), ("UTC-5", -18_000), ("europe/berlin", 3600),
            ("US/Eastern", -14_400),
        ] as [(String, Int64)]) func `gives its offset`(name: String, offset: Int64) throws
    {
        #expect(try CivilZone(named: name).offset(monday) == offset)
    }

    @Test(arguments: ["", "Berlin", "Europe/Atlantis", "CST", "+25:00", "../../etc/passwd"])
    func `must be known`(name: String) {
        #expect(throws: InvalidTimeOption.self) { try CivilZone(named: name) }
    }
}
