import Foundation
import PhiAccrual
import PhiCivilTime
import PhiEvents
import PhiProbes
import PhiZeroMQ

@testable import PhiCommands
@testable import PhiConfiguration

extension FuzzTarget {
    /// What people type in options and keys.
    static let values: [FuzzTarget] = [
        duration, policy, detector, timestamp, typedTime, writtenTimes, cron, size, pattern, address,
    ]

    private static let duration = FuzzTarget(
        "duration", maxSize: 64, texts: ["250ms", "1.5s", "30d", "1h30m", "5 min"]
    ) { text in
        _ = try Duration(parsing: text).nanoseconds
    }

    private static let policy = FuzzTarget(
        "policy", texts: ["phi=8", "price=1000", "mistakes=1/1000hb", "mistakes=2/30d,after=1s,within=3s"]
    ) { text in
        let written = try Policy(parsing: text).description
        try require((try? Policy(parsing: written)) != nil, "a policy can be written and read again")
    }

    private static let detector = FuzzTarget(
        "detector",
        texts: ["adaptive", "normal,window=3,floor=0.1", "fixed,timeout=700ms", "two-window,n1=1,n2=3", "akka"]
    ) { text in
        let written = try DetectorSpec(parsing: text).description
        try require(
            (try? DetectorSpec(parsing: written))?.description == written, "a detector can be written and read again")
    }

    private static let timestamp = FuzzTarget(
        "timestamp", maxSize: 64, texts: ["2026-01-31T23:59:59Z", "1999-12-31T00:00:00.123456789Z"]
    ) { text in
        let time = try accepted(Timestamp(text))
        try require(Timestamp(time.description) == time, "a time can be written and read again")
    }

    private static let typedTime = FuzzTarget(
        "typed-time", maxSize: 64, texts: ["06:00", "2h", "2027-03-28", "2027-03-28 02:30", "9999-12-31T00:00:00Z"]
    ) { text in
        let now = Timestamp(unixNanoseconds: 1_774_746_000_000_000_000)
        let time = try TimeArgument(text, at: now, in: changingZone)
        _ = (try? time.before(now, in: changingZone), try? time.after(now, at: now, in: changingZone))
    }

    /// The format, if any, and the cells of a column, each on a line.
    private static let writtenTimes = FuzzTarget(
        "time-column",
        texts: [
            "\n2025-03-17T13:05:07.5+01:00\n2025-03-17 13:05:08 UTC", "\n03/04/2025 11:59 PM\n03/05/2025 12:01 AM",
            "\nDec 31 23:59:59\nJan  1 00:00:01", "\n23:59:59.5\n00:00:01", "\nMon, 17 Mar 2025 13:05:07 GMT",
            "%d/%m/%Y %H:%M:%S\n01/02/2025 13:05:07", "dd.MM.yy HH:mm\n17.03.25 13:05", "day-first\n1/2/2025 1:00",
        ]
    ) { text in
        let format = String(text.prefix { $0 != "\n" })
        let cells = text.utf8.dropFirst(format.utf8.count).split(separator: 10).map(Array.init)
        if !format.contains("/") { _ = try? CivilZone(named: format) }
        var reader = TimeReader(
            TimeNotation(format: format.isEmpty ? nil : try TimeFormat(parsing: format), zone: changingZone))
        for cell in cells {
            try require(
                cell.withUnsafeBytes { reader.length(atStartOf: $0) } ?? 0 <= cell.count, "a time ends in its line")
            cell.withUnsafeBytes { reader.survey($0) }
        }
        for cell in cells { _ = try cell.withUnsafeBytes { try reader.nanoseconds($0) } }
        _ = reader.notes
    }

    /// Its clocks change every hundred days.
    static let changingZone = CivilZone(name: "Changing") { ($0 / 8_640_000).isMultiple(of: 2) ? 3600 : 7200 }

    private static let berlin = try? CivilZone(named: "Europe/Berlin")
    private static let cron = FuzzTarget(
        "cron", maxSize: 100, texts: ["30 2 * * 0", "*/15 1-5,22 1,29 feb-nov/3 mon-5"]
    ) {
        text in
        let (schedule, now) = (try CronSchedule(parsing: text), 1_774_746_000 as Int64)
        let zone = try accepted(berlin)
        try require(schedule.nextStart(after: now, in: zone) ?? .max > now, "the next start is to come")
        try require(schedule.lastStart(until: now, notBefore: now - 86_400, in: zone) ?? now <= now, "the last is past")
        try require(schedule.longestGap >= 60, "starts are minutes apart")
    }

    private static let size = FuzzTarget("byte-count", maxSize: 64, texts: ["512MiB", "1GB"]) { text in
        try require(try ByteCount.parse(text) >= 0, "a size is not negative")
    }

    private static let pattern = FuzzTarget("node-pattern", texts: ["edge/*", "db/db-[0-9]?", "*/a*a*b"]) { text in
        _ = try NodePattern(text).matches(group: "edge", node: String(repeating: "a", count: 64))
    }

    private static let address = FuzzTarget(
        "address",
        texts: ["http://[::1]:8080/healthz?a=b", "tcp://localhost:5432", "https://a.test,http://b.test:2379"]
    ) { text in
        _ = (HTTPAddress(text), try? Shard(parsing: text), try? CurvePublicKey(text), Endpoint(text).isRemote)
        let target = try? ProbeTarget(url: text, group: "g")
        if target == nil { _ = try EtcdURL.list(text) }
    }
}
