import PhiArrivals

extension TimeUnit {
    /// The unit of a cell such as `1500 ms`, with the bytes that follow its number.
    static func written(atEndOf cell: UnsafeRawBufferPointer) -> (unit: TimeUnit, suffix: [UInt8])? {
        guard let end = cell.lastIndex(where: \.isDecimalDigit), end + 1 < cell.count,
            NumberStyle.isNumber(UnsafeRawBufferPointer(rebasing: cell[...end]))
        else { return nil }
        let suffix = Array(cell[(end + 1)...])
        let name = ColumnName(String(decoding: suffix, as: UTF8.self))
        return name.isUnit ? name.unit.map { ($0, suffix) } : nil
    }

    /// - Returns: Nil beyond 292 years.
    @inline(__always) func nanoseconds(_ number: DecimalNumber) -> Int64? {
        switch self {
        case .seconds: number.scaled(by: 9)
        case .milliseconds: number.scaled(by: 6)
        case .microseconds: number.scaled(by: 3)
        case .nanoseconds: number.scaled(by: 0)
        case .minutes: number.scaled(by: 10).flatMap { Int64(exactly: Int128($0) * 6) }
        case .hours: number.scaled(by: 11).flatMap { Int64(exactly: Int128($0) * 36) }
        case .days: number.scaled(by: 11).flatMap(Self.nanoseconds(ofScaledDays:))
        }
    }

    /// Spreadsheets keep times to the millisecond. Finer digits are errors of rounding.
    private static func nanoseconds(ofScaledDays days: Int64) -> Int64? {
        let milliseconds = (Int128(days) * 864 + 500_000) / 1_000_000
        return Int64(exactly: (milliseconds - 25_569 * 86_400_000) * 1_000_000)
    }
}
