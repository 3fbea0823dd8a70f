import HTTPTypes
import PhiAccrual
import Synchronization

/// The value of the header `Date`, such as `Sun, 06 Nov 1994 08:49:37 GMT` (RFC 9110, section 5.6.7).
struct HTTPDate: Equatable, CustomStringConvertible {
    private let date: HeaderDate

    init(unixNanoseconds: Int64) { date = HeaderDate(unixNanoseconds: unixNanoseconds) }

    var description: String { "\(date.weekday), \(date) GMT" }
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
