import Foundation

// The functions that libFuzzer calls in the program that `tools/fuzz` builds.

private let environment = ProcessInfo.processInfo.environment
private let target = FuzzTarget.all.first { $0.name == environment["FUZZ_TARGET"] }

/// Without a target, writes the seeds of each to `FUZZ_SEEDS/NAME` and a dictionary beside them, prints names and sizes, and exits.
@_cdecl("LLVMFuzzerInitialize")
public func initializeFuzzer(_ count: UnsafeRawPointer?, _ arguments: UnsafeRawPointer?) -> CInt {
    guard target == nil, let seeds = environment["FUZZ_SEEDS"] else { return 0 }
    for target in FuzzTarget.all {
        let folder = URL(filePath: seeds).appending(path: target.name)
        do {
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            for (number, seed) in try (target.seeds() + target.findings()).enumerated() {
                try Data(seed).write(to: folder.appending(path: "seed-\(number)"))
            }
        } catch { fatalError("cannot write the seeds of \(target): \(error)") }
        print(target.name, target.maxSize)
    }
    let words = Mutator.extremes.map { "\"" + $0.map { String(format: "\\x%02x", $0) }.joined() + "\"\n" }
    exit(FileManager.default.createFile(atPath: "\(seeds)/dictionary", contents: Data(words.joined().utf8)) ? 0 : 1)
}

@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let target else { fatalError("FUZZ_TARGET must name a target") }
    let input = Array(UnsafeBufferPointer(start: bytes, count: count))
    do throws(Violation) { _ = try target.refusal(of: input) } catch {
        fatalError("this does not hold: \(error.property)")
    }
    return 0
}
