import PhiAccrual
import PhiCSodium
import PhiZeroMQ

/// The secret of a client of HTTP. Role files have only its SHA-256.
package struct BearerToken: Sendable {
    package let text: String
    package static let prefix = "phi_"
    private static let hashPrefix = "sha256:"

    package init(_ text: String) { self.text = text }
    /// A new token with 256 random bits.
    package init() { text = Self.prefix + (0..<32).map { _ in UInt8.random(in: .min ... .max) }.hexadecimal }

    /// The first word of its line in the file of tokens.
    package var writtenHash: String { Self.written(hash: hash) }

    static func written(hash: [UInt8]) -> String { hashPrefix + hash.hexadecimal }

    static func hash(writtenAs word: String) -> [UInt8]? {
        let digits = word.dropFirst(hashPrefix.count).compactMap(\.hexDigitValue)
        guard word.hasPrefix(hashPrefix), word.utf8.count == hashPrefix.count + 64, digits.count == 64 else {
            return nil
        }
        return (0..<32).map { UInt8(digits[2 * $0] << 4 | digits[2 * $0 + 1]) }
    }

    package var fingerprint: String { PhiRoles.fingerprint(of: hash) }
    var hash: [UInt8] { sha256(Array(text.utf8)) }

    /// What belongs to its hash. It compares all hashes, each in constant time.
    func find<Value>(in list: [(hash: [UInt8], value: Value)]) -> Value? {
        let hash = hash
        return list.filter { sodium_memcmp($0.hash, hash, hash.count) == 0 }.first?.value
    }
}

extension CurvePublicKey {
    /// How logs and events name the key: the first 16 hexadecimal digits of its SHA-256.
    package var fingerprint: String { PhiRoles.fingerprint(of: bytes) }
}

package func fingerprint(of credential: [UInt8]) -> String { sha256(credential).prefix(8).hexadecimal }

private func sha256(_ bytes: [UInt8]) -> [UInt8] {
    var hash = [UInt8](repeating: 0, count: Int(crypto_hash_sha256_BYTES))
    crypto_hash_sha256(&hash, bytes, UInt64(bytes.count))
    return hash
}
