import ArgumentParser
import PhiCivilTime
import PhiEvents
import PhiRequests
import Testing

@testable import PhiCommands

/// `2026-12-19 22:00` in UTC.
private func utc(_ text: String) throws -> Timestamp {
    try #require(Timestamp(text.replacing(" ", with: "T") + ":00Z"))
}

extension CivilZone {
    /// Clocks go from 02:00 to 03:00 on 2027-03-28, and from 03:00 to 02:00 on 2027-10-31.
    fileprivate static let berlin = CivilZone(name: "") { (1_806_195_600..<1_824_944_400).contains($0) ? 7200 : 3600 }
    /// Clocks go from 00:00 to 01:00 on 2027-03-14.
    fileprivate static let havana = CivilZone(name: "") { $0 < 1_805_000_400 ? -18_000 : -14_400 }
}

extension TimeArgument {
    /// Typed on 2026-12-19 at 23:30 UTC.
    fileprivate init(_ text: String, in zone: CivilZone) throws(InvalidTime) {
        try self.init(text, at: Timestamp(unixNanoseconds: 1_797_723_000_000_000_000), in: zone)
    }
}

@Suite struct `A typed time` {
    @Test(arguments: [
        ("2026-12-19", "2026-12-18 23:00"), ("2026-12-19 22:00", "2026-12-19 21:00"),
        ("2027-7-1T22:00:00", "2027-07-01 20:00"), ("2028-02-29", "2028-02-28 23:00"),
        ("1969-12-31", "1969-12-30 23:00"), ("2026-12-19T22:00:00Z", "2026-12-19 22:00"),
        ("2027-10-31 02:30", "2027-10-31 00:30"), ("2027-03-28 03:00", "2027-03-28 01:00"),
        ("2026-12-19T22:00:00-05:00", "2026-12-20 03:00"), ("2027-07-01 22:00:00 CEST", "2027-07-01 20:00"),
        ("03.04.2027 6:00", "2027-04-03 04:00"), ("12/24/2026 6pm", "2026-12-24 17:00"), ("now", "2026-12-19 23:30"),
        ("today", "2026-12-19 23:00"), ("yesterday 22:00", "2026-12-19 21:00"),
    ]) func `with a date is the first instant at which local clocks show it`(text: String, instant: String) throws {
        #expect(try TimeArgument(text, in: .berlin) == .instant(utc(instant)))
    }

    @Test func `without a time of day is the beginning of the day, also if clocks skip midnight`() throws {
        #expect(try TimeArgument("2027-03-14", in: .havana) == .instant(utc("2027-03-14 05:00")))
    }

    @Test(arguments: [
        ("2027-02-31", InvalidTime.noSuchDay), ("2027-02-29 10:00", .noSuchDay), ("2027-13-01", .noSuchDay),
        ("2027-04-00", .noSuchDay), ("2027-02-31T00:00:00Z", .noSuchDay), ("2027-2147483647-1", .unknownNotation),
        ("25:00", .noSuchTimeOfDay), ("24:00", .noSuchTimeOfDay), ("2027-01-01 10:60", .noSuchTimeOfDay),
        ("+1:+2", .unknownNotation), ("2027--01-01", .unknownNotation), ("2027-+1-+1", .unknownNotation),
        ("", .unknownNotation), ("Z", .unknownNotation), ("26-12-19", .ambiguousDate), ("03/04/2027", .ambiguousDate),
        ("0s", .unknownNotation), ("99999999999d", .unknownNotation), ("99999999999-01-01", .unknownNotation),
        ("2027-01-01 noon", .unknownNotation), ("2027-01-01T10:00:00.xZ", .unknownNotation),
    ]) func `that is impossible is refused with the cause`(text: String, cause: InvalidTime) {
        #expect(throws: cause) { try TimeArgument(text, in: .berlin) }
    }

    @Test func `that clocks skip is refused with the day`() throws {
        let (time, night) = (try TimeArgument("02:30", in: .berlin), try utc("2027-03-27 23:30"))
        let errors = [
            #expect(throws: InvalidTime.self) { try TimeArgument("2027-03-28 02:30", in: .berlin) },
            #expect(throws: InvalidTime.self) { try time.after(night, at: night, in: .berlin) },
            #expect(throws: InvalidTime.self) { try time.before(utc("2027-03-28 01:00"), in: .berlin) },
        ]
        for error in errors {
            #expect(error?.sentence(about: "", of: "", examples: "").contains("clocks skip it on 2027-03-28") == true)
        }
        #expect(try time.before(utc("2027-03-28 00:59"), in: .berlin) == utc("2027-03-27 01:30"))
        #expect(try time.after(utc("2027-03-28 01:00"), at: night, in: .berlin) == utc("2027-03-29 00:30"))
    }

    @Test(arguments: [
        ("22:00", "2026-12-19 12:00", "2026-12-18 21:00", "2026-12-19 21:00"),
        ("6:00", "2026-12-19 12:00", "2026-12-19 05:00", "2026-12-20 05:00"),
        ("6:00 UTC", "2026-12-19 12:00", "2026-12-19 06:00", "2026-12-20 06:00"),
        ("13:00", "2026-12-19 12:00", "2026-12-19 12:00", "2026-12-20 12:00"),
        ("00:15", "2026-12-31 23:30", "2026-12-31 23:15", "2027-01-01 23:15"),
        ("06:00", "2027-03-27 12:00", "2027-03-27 05:00", "2027-03-28 04:00"),
        ("02:30", "2027-10-31 01:00", "2027-10-31 00:30", "2027-10-31 01:30"),
    ]) func `of day is the nearest one before or after`(text: String, now: String, last: String, next: String) throws {
        let (time, now) = (try TimeArgument(text, in: .berlin), try utc(now))
        #expect(try time.before(now, in: .berlin) == utc(last))
        #expect(try time.after(now, at: now, in: .berlin) == utc(next))
    }

    @Test(arguments: ["2h", "1h60m", "2 hours ago"]) func `that is a duration counts back from now`(text: String) throws
    {
        let (time, now) = (try TimeArgument(text, in: .berlin), try utc("2026-12-19 12:00"))
        #expect(try time.before(now, in: .berlin) == utc("2026-12-19 10:00"))
        #expect(try time.after(.earliest, at: now, in: .berlin) == utc("2026-12-19 10:00"))
    }

    @Test func `beyond the range of timestamps is the end of that range`() throws {
        for zone in [CivilZone.utc, .local, .berlin, .havana] {
            for text in ["2300-01-01", "9999-12-31 23:59:59", "9999-12-31T23:59:59.999Z"] {
                #expect(try TimeArgument(text, in: zone) == .instant(.latest))
            }
            #expect(try TimeArgument("0000-01-01", in: zone) == .instant(.earliest))
            #expect(try TimeArgument("06:00", in: zone).after(.latest, at: .latest, in: zone) == .latest)
            #expect(try TimeArgument("06:00", in: zone).before(.earliest, in: zone) == .earliest)
        }
    }
}

@Suite struct `An option that takes a time` {
    @Test(arguments: [
        ["--until", "9999-12-31"], ["--since", "0000-01-01"], ["--since", "106751d"],
        ["--since", "2262-04-11T23:47:16Z", "--until", "06:00"], ["--since", "2300-01-01", "--until", "2400-01-01"],
    ]) func `lets history reach any date`(arguments: [String]) throws {
        let request = try HistoryCommand.parse(arguments).request(at: utc("2026-12-19 12:00"))
        let sent = try WireJSON.encode(ControlFrame(.history(request)))
        #expect(try WireJSON.decode(ControlFrame.self, from: sent).request() == .history(request))
        #expect(request.to == .latest)
    }

    @Test func `ends the period of history at the first such time after its beginning`() throws {
        let command = try HistoryCommand.parse(["--utc", "--since", "22:00", "--until", "06:00"])
        let request = try command.request(at: utc("2026-12-19 12:00"))
        #expect(try request.from == utc("2026-12-18 22:00") && request.to == utc("2026-12-19 06:00"))
    }

    @Test func `gives a pause its duration`() throws {
        let command = try PauseCommand.parse(["a/b", "--utc", "--until", "06:00"])
        #expect(try command.duration(at: utc("2026-12-19 22:00")) == .seconds(8 * 3600))
    }

    @Test(arguments: [
        ("pause a/b --until 2300-01-01", #"--until "2300-01-01" is too far away: a pause lasts at most 366 days"#),
        ("pause a/b --until 2027-02-31", #"--until "2027-02-31" is not a time: the calendar has no such day"#),
        ("pause a/b --until 0000-01-01", #"--until "0000-01-01" is not a time to come"#),
        ("history --since 25:00", #"--since "25:00" is not a time: a time of day is from 00:00 to 23:59:59"#),
        ("history --until soon", #"--until "soon" is not a time: write, for example, 22:00"#),
        ("history --since 1h --until 2h", "--until 2h is not after --since 1h"),
    ]) func `says what is wrong with it`(line: String, message: String) throws {
        let arguments = line.split(separator: " ").map(String.init)
        let error = try #require(throws: (any Error).self) { try Phi.parseAsRoot(arguments) }
        #expect(Phi.message(for: error).hasPrefix(message))
        #expect(Phi.exitCode(for: error) == .validationFailure)
    }
}
