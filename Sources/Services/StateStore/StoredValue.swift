import PhiAccrual

/// The value of a column, or of a parameter of a statement.
enum StoredValue {
    case integer(Int64)
    case text(String)
    case bytes([UInt8])

    static func number(_ value: some FixedWidthInteger) -> StoredValue { .integer(Int64(clamping: value)) }
    static func key(_ key: NodeKey) -> StoredValue { .integer(Int64(bitPattern: key.rawValue)) }
    static func name(_ name: String?) -> StoredValue { .text(name ?? noName) }
}

/// Stands for nil among names, as in topics. It is not a valid name. NULL would not do: NULLs are never equal in an
/// index.
let noName = "-"
