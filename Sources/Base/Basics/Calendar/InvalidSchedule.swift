/// A schedule that cannot be parsed, or that never occurs. If it is in the dialect of another scheduler, it names the equivalent.
package struct InvalidSchedule: Error, CustomStringConvertible {
    let text: String
    let reason: String

    /// Source: systemd.time(7), “Calendar Events”.
    private static let wordsOfSystemd = [
        "minutely": "* * * * *", "hourly": "0 * * * *", "daily": "0 0 * * *", "weekly": "0 0 * * 1",
        "monthly": "0 0 1 * *", "quarterly": "0 0 1 1,4,7,10 *", "semiannually": "0 0 1 1,7 *", "yearly": "0 0 1 1 *",
        "annually": "0 0 1 1 *",
    ]

    package var description: String {
        "invalid schedule \"\(text.escapingControls)\": \(reason); \(advice.escapingControls)"
    }

    private var advice: String {
        let words = text.split(whereSeparator: \.isWhitespace).map(String.init)
        if words.count == 2, words[0] == "@every" { return "leave the schedule out, and set 'every' to \(words[1])" }
        if let first = words.first, first.hasPrefix("CRON_TZ=") || first.hasPrefix("TZ=") {
            return
                "write '\(words.dropFirst().joined(separator: " "))', and set 'tz' to \(first.drop { $0 != "=" }.dropFirst())"
        }
        let fields = text.lowercased().trimmingPrefix("cron(").split { $0.isWhitespace || $0 == ")" }.map(String.init)
        let candidates = [
            Self.ofSystemd(fields), Self.withoutSecondsAndYear(fields),
            fields.joined(separator: " ").replacing("-sun", with: "-7"),
        ]
        for case let candidate? in candidates where (try? CronSchedule(parsing: candidate)) != nil {
            return "write '\(candidate)'"
        }
        if fields.count >= 5,
            fields.contains(where: { $0.contains("#") || $0.hasSuffix("w") || $0.drop(while: \.isNumber) == "l" })
        {
            return
                "L, W, and # have no equivalent: leave the schedule out, and set 'every' to the longest gap, such as 35d"
        }
        return "write minute, hour, day, month, and weekday, such as '0 3 * * 0'"
    }

    /// Translates a word such as `daily`, or an event such as `Mon..Fri *-*-* 03:00:00`.
    private static func ofSystemd(_ fields: [String]) -> String? {
        if fields.count == 1, let known = wordsOfSystemd[fields[0]] { return known }
        var rest = fields[...]
        let time = rest.popLast()?.split(separator: ":") ?? []
        let weekdays = rest.first?.first?.isLetter == true ? rest.removeFirst() : "*"
        let date = (rest.popFirst() ?? "*-*-*").split(separator: "-")
        guard rest.isEmpty, time.count == 2 || time.count == 3 && Int(time[2]) != nil, date.count == 3, date[0] == "*"
        else { return nil }
        // With both a day and a weekday, systemd needs both to match, and cron only one.
        guard weekdays == "*" || date[2] == "*" else { return nil }
        let numbers = [time[1], time[0], date[2], date[1]].map { field in Int(field).map { "\($0)" } ?? String(field) }
        return (numbers + [weekdays]).joined(separator: " ").replacing("..", with: "-").replacing("-sun", with: "-7")
    }

    /// Quartz and Spring begin with the seconds, and AWS ends with the year. The place of the question mark tells them apart.
    private static func withoutSecondsAndYear(_ fields: [String]) -> String? {
        guard fields.count == 6 || fields.count == 7 else { return nil }
        let hasSeconds = fields[2] != "?" && fields[4] != "?"
        let rest = Array(fields.dropFirst(hasSeconds ? 1 : 0))
        guard !hasSeconds || Int(fields[0]) != nil, rest.dropFirst(5).allSatisfy({ $0 == "*" }) else { return nil }
        // These dialects disagree on the number of Sunday.
        guard !rest[4].contains(where: \.isNumber) else { return nil }
        return rest.prefix(5).map { $0 == "?" ? "*" : $0 }.joined(separator: " ")
    }
}
