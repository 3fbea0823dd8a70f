/// The part of a column's cells that is read.
struct CellPart: Hashable {
    let column: Int
    /// The position of a word, from 1; nil for the whole cell.
    var word: Int?
    /// Whether each connection has a new port, so that only the addresses repeat.
    var dropsPort = false

    @inline(__always) func of(_ cell: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let text = word.map { LogMessage.word($0, of: cell) } ?? cell
        return dropsPort ? Self.address(of: text) ?? text : text
    }

    /// The address of `192.0.2.1:5000`, or of tcpdump's `192.0.2.1.5000`.
    static func address(of socket: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        var text = LineScanner(socket)
        _ = text.skip("/")  // as Java writes it
        for _ in 0..<3 { guard !text.parseDigits().isEmpty, text.skip(".") else { return nil } }
        guard !text.parseDigits().isEmpty else { return nil }
        let address = socket.part(..<(socket.count - text.rest.count))
        return (text.skip(":") || text.skip(".")) && wholeNumber(text.rest) != nil ? address : nil
    }
}
