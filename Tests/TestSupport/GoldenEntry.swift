import Foundation
import Testing

/// An entry of a file of `GoldenBytes`, for tests that read it.
package struct GoldenEntry: Sendable {
    package let name: String
    package let bytes: [UInt8]

    /// The entries of a file as a release had it, in their order.
    package static func all(in file: String, of release: String) throws -> [GoldenEntry] {
        try all(in: Fixture.lines("\(release)/golden/\(file)"))
    }

    /// The bytes of a present file, by the names of its entries.
    package static func present(at path: String) throws -> [String: [UInt8]] {
        let lines = try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n").map(String.init)
        return Dictionary(uniqueKeysWithValues: try all(in: lines).map { ($0.name, $0.bytes) })
    }

    private static func all(in lines: [String]) throws -> [GoldenEntry] {
        try lines.indices.filter { !lines[$0].hasPrefix("  ") }.map { start in
            let content = lines[(start + 1)...].prefix { $0.hasPrefix("  ") }.map { $0.dropFirst(2) }
            return GoldenEntry(name: lines[start], bytes: try content.flatMap(bytes(of:)))
        }
    }

    private static func bytes(of line: Substring) throws -> [UInt8] {
        if line.hasPrefix("\"") { return Array(line.utf8.dropFirst()) }
        let digits = Array(line.utf8)
        return try stride(from: 0, to: digits.count - 1, by: 2).map { place in
            let byte = UInt8(String(decoding: digits[place...place + 1], as: UTF8.self), radix: 16)
            return try #require(byte)
        }
    }
}
