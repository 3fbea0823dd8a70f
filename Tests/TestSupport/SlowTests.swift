import Foundation
import Testing

/// What a run of the tests includes. `tools/test` and `tools/soak` set the variables.
package enum TestRun {
    private static let environment = ProcessInfo.processInfo.environment

    /// Whether the slow tests run too, as in CI.
    package static let hasSlowTests = environment["PHI_ALL_TESTS"] != nil
    /// Whether generated tests take all their seeds and cases. Only soaks do.
    package static let hasFullCounts = environment["PHI_FULL_COUNTS"] != nil
    /// Whether a test of real processes may assert what the real clock decides, such as a duration. Only soaks may,
    /// because they run on a quiet machine. The name lacks `PHI_`, so that the scripts of tests inherit it.
    package static let judgesRealTime = environment["TESTS_JUDGE_REAL_TIME"] != nil
}

extension Trait where Self == ConditionTrait {
    /// Leaves a test or a suite to `tools/test --all`, which CI runs.
    package static var slow: Self { .enabled(if: TestRun.hasSlowTests, "slow: run tools/test --all") }

    /// For a test whose whole claim is about real time.
    package static var realTime: Self {
        .enabled(if: TestRun.judgesRealTime, "a claim about real time: run tools/soak timing")
    }
}

/// The different things that a test tries: all of them with `tools/test --all`, and else the `quick` ones.
package func withSlow<Value>(_ all: Value, quickly quick: Value) -> Value {
    TestRun.hasSlowTests ? all : quick
}

/// A count that decides how long a test takes: `full` in a soak, and else `quick`.
package func inFull<Value>(_ full: Value, quickly quick: Value) -> Value {
    TestRun.hasFullCounts ? full : quick
}

/// Seeds for a test that takes long with many of them: all in a soak, and else only the first ones.
/// - Parameter kept: Seeds that have failed once, or that choose a case which the first ones lack. CI runs them too.
package func seeds(_ all: UInt64, quickly few: UInt64, kept: [UInt64] = []) -> [UInt64] {
    let count = inFull(all, quickly: few)
    return Array(0..<count) + withSlow(kept.filter { $0 >= count }, quickly: [])
}

/// The seeds of generated histories. PHI_HISTORIES sets their number for a long run.
package func historySeeds(_ all: UInt64, quickly few: UInt64, kept: [UInt64] = []) -> [UInt64] {
    let stated = ProcessInfo.processInfo.environment["PHI_HISTORIES"].flatMap(UInt64.init)
    return seeds(stated ?? all, quickly: stated ?? few, kept: kept)
}

/// Cases for a test that takes long with many of them: all with `tools/test --all`, and else one in `step`, from the first on.
package func cases<Case>(_ all: some Sequence<Case>, quicklyOneIn step: Int) -> [Case] {
    let step = withSlow(1, quickly: step)
    return all.enumerated().filter { $0.offset.isMultiple(of: step) }.map(\.element)
}
