/// What the silences of one living node add up to.
///
/// A timeout should cover what is a part of the node's life, and nothing that someone must hear of. The longest silences are usually
/// outages, even if there are several. So a length counts as usual only if it recurs on a schedule, or is both frequent and a fair
/// share of all silences.
enum StallPattern {
    /// The usual stalls, the longest first.
    case usual([Stall])
    case mostlySilent
    case gettingWorse
    /// There are several silences, but they are too long or too rare to be usual.
    case outages
    case none

    /// So many similar silences can be a habit.
    static let repeats = 3
    /// Silences are similar if the longest is at most this many times as long as the shortest.
    static let similarity = 2.0
    /// A silence that exceeds both is no stall.
    private static let longestStall = (seconds: 600.0, intervals: 30.0)
    /// A timeout that exceeds both hides real outages, so it needs `evidenceForLong` times as many silences. One of half as many
    /// seconds needs two more silences.
    private static let longStall = (seconds: 60.0, intervals: 10.0)
    private static let evidenceForLong = 4
    private static let fairShare = 0.25
    private static let maxSilentShare = 0.35
    /// Times that differ by less than this factor count as equal.
    private static let tolerance = 1.25

    /// - Parameters:
    ///   - stalls: In the order of time.
    ///   - period: The seconds in which they were observed.
    init(_ stalls: [Stall], interval: Double, period: Double) {
        let descending = stalls.sorted { $0.length > $1.length }
        let shares = zip(stalls, stalls.dropFirst()).map { $0.length / ($1.start - $0.start) }
        if stalls.count < Self.repeats {
            self = .none
        } else if stalls.count > Self.repeats, shares.median ?? 0 > Self.maxSilentShare {
            self = .mostlySilent
        } else if let first = Self.firstUsual(in: descending, interval: interval, period: period) {
            // An earlier outage must not hide the growth of the usual stalls.
            let usual = stalls.filter { $0.length <= descending[first].length }
            self = Self.isGrowing(stalls) || Self.isGrowing(usual) ? .gettingWorse : .usual(Array(descending[first...]))
        } else {
            self = Self.isGrowing(stalls) ? .gettingWorse : .outages
        }
    }

    private static func firstUsual(in descending: [Stall], interval: Double, period: Double) -> Int? {
        let daily = max(repeats, Int(period / 86_400))
        var end = 0
        return descending.indices.first { first in
            let length = descending[first].length
            let formerEnd = end
            while end < descending.count, similarity * descending[end].length >= length { end += 1 }
            guard length <= max(longestStall.seconds, longestStall.intervals * interval), end > first else {
                return false
            }
            let isLong = length > max(longStall.seconds, longStall.intervals * interval)
            let isMedium = length > max(longStall.seconds / 2, longStall.intervals * interval)
            let needed = isLong ? evidenceForLong * daily : isMedium ? daily + 2 : daily
            let isFrequent = end - first >= needed
            if isFrequent, Double(end - first) >= fairShare * Double(descending.count) { return true }
            // A few outages may fall at even distances by chance.
            if isLong, end - first < 2 * repeats { return false }
            return end > formerEnd && isRegular(descending[first..<end])
        }
    }

    /// Whether the silences begin at even distances. More than some hundreds are not examined, to bound the time.
    private static func isRegular(_ stalls: ArraySlice<Stall>) -> Bool {
        guard (repeats + 1...500).contains(stalls.count) else { return false }
        let starts = stalls.map(\.start).sorted()
        let distances = zip(starts, starts.dropFirst()).map { $1 - $0 }
        guard let shortest = distances.min(), let longest = distances.max() else { return false }
        // In a loop that stalls after so many steps, a longer stall also delays the next one.
        let spread = stalls[stalls.startIndex].length - stalls[stalls.endIndex - 1].length
        return longest - shortest <= 0.05 * longest + spread
    }

    /// Whether the longest silences are also the latest: the few longest are all in the last two fifths of the time, and clearly
    /// exceed the earlier ones. It asks for no steady rise, because the adapting timeout hides the middle of a growth.
    /// - Parameter stalls: In the order of time.
    private static func isGrowing(_ stalls: [Stall]) -> Bool {
        guard stalls.count > repeats, let first = stalls.first, let last = stalls.last else { return false }
        // The late part is the last two fifths of the time, but has at least the last few stalls.
        let startOfLastFifths = last.start - 0.4 * (last.start - first.start)
        let startOfLastFew = stalls[stalls.count - repeats].start
        let startOfLatePart = min(startOfLastFifths, startOfLastFew)

        let countOfLongest = max(repeats, stalls.count / 12)
        let longest = stalls.sorted { $0.length > $1.length }.prefix(countOfLongest)
        guard longest.allSatisfy({ $0.start >= startOfLatePart }) else { return false }

        let early = stalls.prefix(stalls.count / 3).filter { $0.start < startOfLatePart }
        guard let earlyLength = early.map(\.length).median, let lateLength = longest.map(\.length).median else {
            return false
        }
        return lateLength > tolerance * earlyLength
    }
}
