/// A time in UTC as the header `Date` has it in both HTTP and e-mail, without the weekday and the zone: `06 Nov 1994 08:49:37`.
package struct HeaderDate: Equatable, Sendable, CustomStringConvertible {
    private let unixSeconds: Int64

    /// 1970 began on a Thursday.
    private static let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    package init(unixNanoseconds: Int64) {
        unixSeconds = unixNanoseconds.dividedRoundingDown(by: 1_000_000_000).quotient
    }

    package var weekday: String {
        let days = unixSeconds.dividedRoundingDown(by: 86_400).quotient
        return Self.weekdays[Int(days.dividedRoundingDown(by: 7).remainder)]
    }

    package var description: String {
        let (days, seconds) = unixSeconds.dividedRoundingDown(by: 86_400)
        let date = CivilDay(daysSince1970: days)
        let month = Self.months[Int(date.month) - 1]
        let time = [seconds / 3600, seconds / 60 % 60, seconds % 60].map(Self.twoDigits).joined(separator: ":")
        return "\(Self.twoDigits(date.day)) \(month) \(date.year) \(time)"
    }

    private static func twoDigits(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
