/// Lets equal values share their memory. Most nodes have the same policies and verdicts.
struct Interner<Value: Hashable & Sendable>: Sendable {
    private static var capacity: Int { 256 }

    private var values: Set<Value> = []

    mutating func shared(_ value: Value) -> Value {
        if values.count >= Self.capacity { values.removeAll() }
        return values.insert(value).memberAfterInsert
    }
}
