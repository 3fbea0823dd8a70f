/// Eight truth values in one byte.
struct Bits: Sendable {
    private var byte: UInt8 = 0

    @inline(__always) subscript(place: UInt8) -> Bool {
        get { byte & 1 << place != 0 }
        set { byte = byte & ~(1 << place) | (newValue ? 1 << place : 0) }
    }
}
