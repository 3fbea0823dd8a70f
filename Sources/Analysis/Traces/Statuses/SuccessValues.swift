/// The statuses that the user names with `--success-values`.
struct SuccessValues {
    private let values: [String]

    /// - Returns: Nil if there are no values.
    init?(_ values: [String]) {
        guard !values.isEmpty else { return nil }
        self.values = values.map { Self.normalized(Array($0.utf8)) }
    }

    func contains(_ status: UnsafeRawBufferPointer) -> Bool {
        let text = Self.normalized(Array(status))
        return values.contains { $0.hasSuffix("*") ? text.hasPrefix(String($0.dropLast())) : text == $0 }
    }

    private static func normalized(_ text: [UInt8]) -> String {
        text.withUnsafeBytes { String(decoding: $0.withoutPadding, as: UTF8.self).lowercased() }
    }
}
