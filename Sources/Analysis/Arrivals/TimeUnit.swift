/// The unit of times that are numbers.
package enum TimeUnit: String, Hashable, Sendable, CaseIterable {
    case seconds = "s"
    case milliseconds = "ms"
    case microseconds = "us"
    case nanoseconds = "ns"
    case minutes = "min"
    case hours = "h"
    /// As spreadsheets count them, from 30 December 1899.
    case days = "d"
}
