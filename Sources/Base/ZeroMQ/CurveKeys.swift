import PhiBasics
import PhiCZeroMQ
import PhiPlainText
import PhiPlatform

/// The public half of a key for CURVE, ZeroMQ's encryption and authentication (ZeroMQ RFC 26).
public struct CurvePublicKey: Hashable, Sendable, CustomStringConvertible {
    package let bytes: [UInt8]

    /// Nil unless there are 32 bytes, and they can be a public key.
    package init?(bytes: [UInt8]) {
        guard bytes.count == 32, bytes[31] & CurveSecretKey.mark == 0 else { return nil }
        self.bytes = bytes
    }

    /// - Parameter text: The key in Z85: 40 characters, as `phi key show` prints them.
    /// - Throws: If the text is not a key, or is a secret key.
    public init(_ text: String) throws(InvalidKey) {
        guard let key = CurvePublicKey(bytes: try Z85.decode(text)) else { throw .secret }
        self = key
    }

    /// Reads a file `NAME.pub` of `phi keygen`.
    /// - Throws: If the file cannot be read, or has no public key.
    public init(contentsOfFile path: String) throws(InvalidKey) {
        let file = try KeyFile(at: path)
        guard let key = CurvePublicKey(bytes: file.bytes) else { throw InvalidKey.secret.inFile(path) }
        self = key
    }

    /// The key in Z85.
    public var description: String { Z85.encode(bytes) }

    package func fileText(name: String) -> String { "\(KeyFile.publicTitle) of \(name)\n\(self)\n" }
}

/// The secret half of a key for CURVE. It does not appear in descriptions and dumps.
public struct CurveSecretKey: Hashable, Sendable, CustomReflectable {
    /// The half that others get.
    public let publicKey: CurvePublicKey
    let bytes: [UInt8]

    /// X25519 ignores this bit in the last byte of a secret key, and no public key has it (RFC 7748, section 5). New secret keys
    /// have it, so that one is recognised when it is pasted in place of a public key.
    fileprivate static let mark: UInt8 = 0x80

    /// A new key, from the random numbers of the system.
    /// - Throws: If libzmq was built without CURVE.
    public init() throws(InvalidKey) {
        var bytes = (0..<32).map { _ in UInt8.random(in: .min ... .max) }
        bytes[31] |= Self.mark
        try self.init(bytes: bytes)
    }

    /// - Parameter text: The key in Z85: 40 characters.
    /// - Throws: If the text is not a key.
    public init(_ text: String) throws(InvalidKey) { try self.init(bytes: Z85.decode(text)) }

    /// Reads a file `NAME.key` of `phi keygen`.
    /// - Throws: If the file cannot be read, has no secret key, or is open to other users.
    public init(contentsOfFile path: String) throws(InvalidKey) {
        let file = try KeyFile(at: path)
        guard !file.isPublic else {
            throw InvalidKey("this is a public key: use the file that ends with .key").inFile(path)
        }
        guard file.status.isPrivate else {
            throw InvalidKey("other users have access to it: run 'chmod 600 \(path.escapingControls)'").inFile(path)
        }
        try self.init(bytes: file.bytes)
    }

    private init(bytes: [UInt8]) throws(InvalidKey) {
        var text = [UInt8](repeating: 0, count: Z85.length + 1)
        guard zmq_curve_public(&text, Z85.encode(bytes)) == 0 else {
            throw InvalidKey("this libzmq was built without CURVE: install the one of your distribution")
        }
        self.bytes = bytes
        publicKey = try CurvePublicKey(String(decoding: text.dropLast(), as: UTF8.self))
    }

    /// Shows only the public half.
    public var customMirror: Mirror { Mirror(self, children: ["publicKey": publicKey]) }

    /// The secret itself, in Z85.
    package var revealed: String { Z85.encode(bytes) }

    package func fileText(name: String) -> String {
        "# Phi secret key of \(name). Do not share this file.\n\(Z85.encode(bytes))\n"
    }
}

/// A key or its file cannot be used.
public struct InvalidKey: Error, Hashable, Sendable, CustomStringConvertible {
    /// What is wrong, and what would be right. It never contains the key.
    public let description: String

    fileprivate init(_ description: String) { self.description = description }
    fileprivate static let secret = InvalidKey(
        "this is a secret key: use the public one, from the file that ends with .pub")
    fileprivate func inFile(_ path: String) -> InvalidKey {
        if path.hasPrefix("phi1_") {
            return InvalidKey("this is the token of an invitation, and no key file: give it to 'phi join'")
        }
        // A key in place of its file must not reach a log.
        guard (try? Z85.decode(path)) == nil || path.hasSuffix(".key") || path.hasSuffix(".pub") else {
            return InvalidKey("cannot use the key file, whose name looks like a key itself: \(description)")
        }
        return InvalidKey("cannot use the key file \(path.escapingControls): \(description)")
    }
}

extension FileStatus {
    /// Whether the file may hold a secret. systemd and Kubernetes keep one in a file of root, and let a service read it by the
    /// permissions of the group.
    package var isPrivate: Bool { permissions & (owner == 0 && (geteuid() != 0 || group != 0) ? 0o037 : 0o077) == 0 }
}

/// Comment lines, and one line with a key.
private struct KeyFile {
    static let publicTitle = "# Phi public key"
    let status: FileStatus
    let bytes: [UInt8]
    let isPublic: Bool

    init(at path: String) throws(InvalidKey) {
        do throws(InvalidKey) {
            guard let status = FileStatus(of: path) else {
                throw InvalidKey("\(lastErrorText): correct the path, or make a key with 'phi keygen NAME'")
            }
            guard status.isRegular else {
                throw InvalidKey("it is a directory or a device: name a file that 'phi keygen NAME' wrote")
            }
            guard let text = readText(of: path, size: 4096) else {
                throw InvalidKey("\(lastErrorText): \(adviceOnReading(secretIn: path.escapingControls))")
            }
            let words = text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
                .flatMap { $0.split(whereSeparator: \.isWhitespace) }
            if words.contains(where: \.isGarbled) { throw InvalidKey("it is not UTF-8: \(TextEncoding.remedy)") }
            guard words.count == 1 else {
                throw InvalidKey("expected comments and one line with a key, as 'phi keygen NAME' writes them")
            }
            (self.status, bytes, isPublic) = (
                status, try Z85.decode(String(words[0])), text.hasPrefix(Self.publicTitle)
            )
        } catch { throw error.inFile(path) }
    }
}

/// Keys as text (ZeroMQ RFC 32). No key begins with `#`.
private enum Z85 {
    static let length = 40

    static func encode(_ key: [UInt8]) -> String {
        var text = [UInt8](repeating: 0, count: length + 1)
        zmq_z85_encode(&text, key, key.count)
        return String(decoding: text.dropLast(), as: UTF8.self)
    }

    static func decode(_ text: String) throws(InvalidKey) -> [UInt8] {
        guard text.utf8.count == length else {
            throw InvalidKey("a key has \(length) characters, found \(text.utf8.count): copy it from 'phi key show'")
        }
        var key = [UInt8](repeating: 0, count: 32)
        guard text.utf8.allSatisfy({ 33...126 ~= $0 }), zmq_z85_decode(&key, text) != nil, encode(key) == text else {
            throw InvalidKey("the key has characters that are not valid in Z85: copy it from 'phi key show'")
        }
        return key
    }
}
