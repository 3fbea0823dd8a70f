/// A read of keys, as etcd's gateway takes it. etcd answers it only after a majority of its members has confirmed that the answer is current.
struct RangeRequest: Encodable {
    private let range: KeyRange
    private let limit: Int
    private let revision: Int64
    private let isCountOnly: Bool
    /// Keys that were last written before this revision are left out.
    var minRevision: Int64 = 0

    /// - Parameters:
    ///   - limit: 0 is none.
    ///   - revision: 0 is the present one.
    init(_ range: KeyRange, limit: Int = 0, revision: Int64 = 0, isCountOnly: Bool = false) {
        (self.range, self.limit, self.revision, self.isCountOnly) = (range, limit, revision, isCountOnly)
    }

    private enum CodingKeys: String, CodingKey {
        case key, limit, revision
        case end = "range_end"
        case isCountOnly = "count_only"
        case minRevision = "min_mod_revision"
    }

    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        for (name, value) in range.fields {
            if let key = CodingKeys(rawValue: name) { try fields.encode(value, forKey: key) }
        }
        try fields.encode("\(limit)", forKey: .limit)
        try fields.encode("\(revision)", forKey: .revision)
        try fields.encode(isCountOnly, forKey: .isCountOnly)
        if minRevision > 0 { try fields.encode("\(minRevision)", forKey: .minRevision) }
    }
}
