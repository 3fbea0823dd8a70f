import PhiAccrual
import PhiCSodium
import PhiPlatform

/// A file that is read as raw bytes.
package struct InputFile: ~Copyable {
    private let path: String
    private let descriptor: Int32
    private var piece = [UInt8](repeating: 0, count: 65_536)

    private init(path: String) throws(CannotRead) {
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw CannotRead(path: path, reason: String(cString: strerror(errno))) }
        self.path = path
    }
    deinit { close(descriptor) }

    /// The whole file. Files larger than `limit` bytes are an error.
    package static func contents(ofFile path: String, upTo limit: Int) throws(CannotRead) -> [UInt8] {
        guard let contents = readBytes(of: path, size: limit + 1, waits: true) else {
            throw CannotRead(path: path, reason: lastErrorText)
        }
        guard contents.count <= limit else {
            throw CannotRead(path: path, reason: "it is larger than the maximum of \(limit) bytes")
        }
        return contents
    }

    /// SHA-256 of the files, one after the other, in 64 hexadecimal digits. Only regular files are allowed: each is read
    /// twice, and a pipe can be read only once.
    package static func sha256(ofFiles paths: [String]) throws(CannotRead) -> String {
        var state = crypto_hash_sha256_state()
        crypto_hash_sha256_init(&state)
        for path in paths {
            var status = stat()
            guard stat(path, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
                throw CannotRead(path: path, reason: "it must be a regular file, not a pipe, because it is read twice")
            }
            var file = try InputFile(path: path)
            while true {
                let count = try file.readPiece()
                if count == 0 { break }
                crypto_hash_sha256_update(&state, file.piece, UInt64(count))
            }
        }
        var hash = [UInt8](repeating: 0, count: Int(crypto_hash_sha256_BYTES))
        crypto_hash_sha256_final(&state, &hash)
        return hash.hexadecimal
    }

    /// - Returns: The number of bytes of `piece` that were filled; 0 at the end of the file.
    private mutating func readPiece() throws(CannotRead) -> Int {
        while true {
            let count = read(descriptor, &piece, piece.count)
            if count >= 0 { return count }
            guard errno == EINTR else { throw CannotRead(path: path, reason: String(cString: strerror(errno))) }
        }
    }
}

/// Why a file could not be read.
package struct CannotRead: Error, Hashable, Sendable, CustomStringConvertible {
    package var path: String
    package var reason: String
    package init(path: String, reason: String) { (self.path, self.reason) = (path, reason) }
    package var description: String { "cannot read \(path): \(reason)" }
}
