/// An optional value that is usually nil. It takes eight bytes in its owner, and an allocation while it is present.
///
/// A node that starts causes four events, and those of a large fleet wait in a queue. So the size of an event decides how much memory a
/// detector needs at its peak.
@propertyWrapper package enum Rare<Value: Hashable & Sendable>: Hashable, Sendable {
    case absent
    indirect case present(Value)

    package init(wrappedValue: Value?) { self = wrappedValue.map(Self.present) ?? .absent }

    package var wrappedValue: Value? {
        get { if case .present(let value) = self { value } else { nil } }
        set { self = Self(wrappedValue: newValue) }
    }
}
