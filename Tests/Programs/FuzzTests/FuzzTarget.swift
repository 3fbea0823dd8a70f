import Foundation
import PhiTestSupport
import Synchronization

/// One parser, with inputs that it accepts. `FuzzTests` mutates them by chance, and `tools/fuzz` by coverage.
///
/// No input may trap, hang, or take unbounded memory. A parser refuses an input by throwing.
struct FuzzTarget: Sendable, CustomStringConvertible {
    static let all = Array([wire, stored, files, traces, values].joined())

    let name: String
    /// The largest input that is tried, in bytes.
    let maxSize: Int
    let seeds: @Sendable () throws -> [[UInt8]]
    /// Parses the input, and uses the value as the product would.
    private let parse: @Sendable ([UInt8]) throws -> Void

    init(
        _ name: String, maxSize: Int = 4096, seeds: @escaping @Sendable () throws -> [[UInt8]],
        parse: @escaping @Sendable ([UInt8]) throws -> Void
    ) {
        (self.name, self.maxSize, self.seeds, self.parse) = (name, maxSize, seeds, parse)
    }

    init(_ name: String, maxSize: Int = 256, texts: [String], parse: @escaping @Sendable (String) throws -> Void) {
        self.init(name, maxSize: maxSize) {
            texts.map { Array($0.utf8) }
        } parse: {
            try parse(String(decoding: $0, as: UTF8.self))
        }
    }

    var description: String { name }

    /// Inputs that once broke the parser: the files in `Findings/NAME`.
    func findings() throws -> [[UInt8]] { try repositoryFiles(in: "Tests/Programs/FuzzTests/Findings/\(name)") }

    /// - Returns: Why the input is refused; nil if it is accepted.
    func refusal(of input: [UInt8]) throws(Violation) -> String? {
        do {
            try parse(input)
            return nil
        } catch let violation as Violation {
            throw violation
        } catch {
            let reason = "\(error)"
            try require(!reason.isEmpty, "a refusal has a reason")
            return reason
        }
    }
}

/// A property that does not hold for an input.
struct Violation: Error {
    let property: String
}

func require(_ holds: Bool, _ property: String) throws(Violation) {
    if !holds { throw Violation(property: property) }
}

/// For parsers that refuse by returning nil.
func accepted<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw Refusal() }
    return value
}

private struct Refusal: Error, CustomStringConvertible { var description: String { "nil" } }

private let repository = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }

func repositoryFile(_ path: String) throws -> [UInt8] { Array(try Data(contentsOf: repository.appending(path: path))) }

/// In the order of their names; none if the folder does not exist.
func repositoryFiles(in folder: String, suffix: String = "") throws -> [[UInt8]] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: repository.appending(path: folder).path)) ?? []
    return try names.filter { $0.hasSuffix(suffix) }.sorted().map { try repositoryFile("\(folder)/\($0)") }
}

func goldenEntries(_ path: String) throws -> [(key: String, value: [UInt8])] {
    try GoldenEntry.present(at: repository.appending(path: path).path).sorted { $0.key < $1.key }
}

/// For parsers that take a path.
func withFile(of bytes: [UInt8], _ body: (String) throws -> Void) throws {
    let path = "\(filePrefix)-\(fileCount.add(1, ordering: .relaxed).newValue)"
    let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    defer { unlink(path) }
    try require(write(file, bytes, bytes.count) == bytes.count && close(file) == 0, "a temporary file can be written")
    try body(path)
}

// Foundation takes longer to name and write a file than most parsers do to read it.
private let filePrefix = temporaryPath()
private let fileCount = Atomic(0)
