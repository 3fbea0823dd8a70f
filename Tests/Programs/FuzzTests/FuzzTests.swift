import Foundation
import PhiTestSupport
import Testing

/// A trap ends the tests. `tools/fuzz TARGET` then finds an input that causes it.
struct `Every parser` {
    private static let count = ProcessInfo.processInfo.environment["FUZZ_INPUTS"].flatMap { Int($0) }

    @Test(arguments: FuzzTarget.all) func `accepts its seeds`(target: FuzzTarget) throws {
        let seeds = try target.seeds()
        #expect(!seeds.isEmpty)
        for (number, seed) in seeds.enumerated() { #expect(try target.refusal(of: seed) == nil, "seed \(number)") }
    }

    @Test(arguments: FuzzTarget.all) func `withstands the inputs that once broke it`(target: FuzzTarget) throws {
        for input in try target.findings() + [[]] { #expect(throws: Never.self) { try target.refusal(of: input) } }
    }

    @Test(arguments: FuzzTarget.all) func `accepts or refuses a mutated input`(target: FuzzTarget) throws {
        let seed = ProcessInfo.processInfo.environment["PHI_SOAK_SEED"].flatMap { UInt64($0) } ?? 1
        let seeds = try target.seeds()
        var mutator = Mutator(of: seeds, seed: seed)
        let fullCount = min(100 * max(2, seeds.count), 2000)
        for _ in 0..<(Self.count ?? inFull(fullCount, quickly: fullCount / 8)) {
            let input = Array(mutator.next().prefix(target.maxSize))
            do { _ = try target.refusal(of: input) } catch {
                Issue.record("this does not hold: \(error.property); in Base64: \(Data(input).base64EncodedString())")
                return
            }
        }
    }
}
