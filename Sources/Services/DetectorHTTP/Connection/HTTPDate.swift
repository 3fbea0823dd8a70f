import HTTPTypes
import PhiAccrual
import Synchronization

/// The value of the header `Date`, such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110, section 5.6.7).
struct HTTPDate: Equatable, CustomStringConvertible {
    private let unixSeconds: Int64

    /// 1970 began on a Thursday.
    private static let weekdays = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
    private static let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    init(unixNanoseconds: Int64) { unixSeconds = unixNanoseconds.dividedRoundingDown(by: 1_000_000_000).quotient }

    var description: String {
        let (days, seconds) = unixSeconds.dividedRoundingDown(by: 86_400)
        let date = CivilDay(daysSince1970: days)
        let weekday = Self.weekdays[Int(days.dividedRoundingDown(by: 7).remainder)]
        let month = Self.months[Int(date.month) - 1]
        let time = [seconds / 3600, seconds / 60 % 60, seconds % 60].map(Self.twoDigits).joined(separator: ":")
        return "\(weekday), \(Self.twoDigits(date.day)) \(month) \(date.year) \(time) GMT"
    }

    private static func twoDigits(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
}

/// The head of a frequent response. It gets a new `Date` once a second, and all connections share it, so sending it allocates no date.
final class DatedHead: Sendable {
    private let last: Mutex<(date: HTTPDate?, head: HTTPResponse)>

    init(_ head: HTTPResponse) { last = Mutex((nil, head)) }

    func head(at date: HTTPDate) -> HTTPResponse {
        last.withLock { last in
            if last.date != date {
                last.date = date
                last.head.headerFields[.date] = date.description
            }
            return last.head
        }
    }
}
