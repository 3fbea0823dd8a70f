import PhiBasics
import PhiCSodium

/// The first 24 hexadecimal digits of the SHA-256 of these bytes.
package func fingerprint(bytes: [UInt8]) -> String {
    var hash = [UInt8](repeating: 0, count: Int(crypto_hash_sha256_BYTES))
    crypto_hash_sha256(&hash, bytes, UInt64(bytes.count))
    return hash.prefix(12).hexadecimal
}

package func fingerprint(_ parts: [String]) -> String { fingerprint(bytes: Array(parts.joined(separator: "\0").utf8)) }
