extension FormerName.Document {
    /// The JSON of a value, in which each key that had another name is followed by that name with the same value.
    package func json(_ value: some Encodable) throws -> [UInt8] { addingFormerKeys(to: try WireJSON.encode(value)) }

    /// - Parameter json: As `WireJSON` writes it, without white space.
    /// - Complexity: One pass over the bytes.
    package func addingFormerKeys(to json: [UInt8]) -> [UInt8] {
        var copy = CopyWithFormerKeys(of: json, names: FormerName.all(in: .json(self)).filter(\.isWritten))
        return copy.make()
    }

    /// The same for the values of the object with the key `parent`.
    package func addingFormerKeys<Value>(to values: [String: Value], in parent: String) -> [String: Value] {
        names(in: parent).filter(\.isWritten).reduce(into: values) { $0[$1.former] = values[$1.present] }
    }

    /// The values of the object with the key `parent`, each once and under its present key.
    package func removingFormerKeys<Value>(from values: [String: Value], in parent: String) -> [String: Value] {
        names(in: parent).reduce(into: values) { result, name in
            result[name.former] = nil
            result[name.present] = values[name.present] ?? values[name.former]
        }
    }

    package func names(in parent: String) -> [FormerName] {
        FormerName.all(in: .json(self)).filter { $0.parent == parent }
    }
}

extension ControlRequest {
    /// The kind of its answer, if that has former keys.
    package var documentOfAnswer: FormerName.Document? {
        switch self {
        case .detector(.status): .status
        case .detector(.policies), .detector(.tune): .tune
        default: nil
        }
    }
}

/// Copies JSON, and repeats some members under another key. It does not interpret values, so numbers keep their digits.
private struct CopyWithFormerKeys {
    private let names: [FormerName]
    private var rest: ArraySlice<UInt8>
    private var output: [UInt8] = []

    init(of json: [UInt8], names: [FormerName]) { (rest, self.names) = (json[...], names) }

    mutating func make() -> [UInt8] {
        copyValue(of: [])
        return output + rest
    }

    private mutating func copyValue(of key: ArraySlice<UInt8>) {
        if copy(if: "{") {
            while rest.first == UInt8(ascii: "\"") {
                copyMember(in: key)
                copy(if: ",")
            }
            copy(if: "}")
        } else if copy(if: "[") {
            repeat { copyValue(of: key) } while copy(if: ",")
            copy(if: "]")
        } else if rest.first == UInt8(ascii: "\"") {
            copyText()
        } else {
            while let byte = rest.first, !",]}".utf8.contains(byte) { copyByte() }
        }
    }

    private mutating func copyMember(in parent: ArraySlice<UInt8>) {
        let key = copyText()
        copy(if: ":")
        let start = output.endIndex
        copyValue(of: key)
        let name = names.first { $0.present.utf8.elementsEqual(key) && $0.parent?.utf8.elementsEqual(parent) ?? true }
        guard let name else { return }
        let value = Array(output[start...])
        output += ",\"\(name.former)\":".utf8
        output += value
    }

    /// - Returns: What is between the quotation marks.
    @discardableResult
    private mutating func copyText() -> ArraySlice<UInt8> {
        copyByte()
        let text = rest
        while let byte = rest.first, byte != UInt8(ascii: "\"") {
            copy(if: "\\")
            copyByte()
        }
        defer { copyByte() }
        return text[..<rest.startIndex]
    }

    @discardableResult
    private mutating func copy(if character: Unicode.Scalar) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        copyByte()
        return true
    }

    private mutating func copyByte() { if let byte = rest.popFirst() { output.append(byte) } }
}
