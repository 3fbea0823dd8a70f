import Foundation
import Testing

extension Tag {
    /// Takes about ten seconds or more, and has no quicker form.
    /// `tools/test` skips such a test; `tools/test --all` runs it. The test's suite needs the trait `slowTestsOnRequest`.
    @Tag package static var slow: Tag
}

/// Skips the tests of a suite that are tagged `slow`, unless all tests are asked for.
package struct SlowTestsOnRequest: SuiteTrait, TestTrait {
    /// `tools/test --all` sets it.
    package static let variable = "PHI_ALL_TESTS"
    package static let areAllAskedFor = ProcessInfo.processInfo.environment[variable] != nil

    package var isRecursive: Bool { true }

    package func prepare(for test: Test) async throws {
        guard test.tags.contains(.slow) else { return }
        try await ConditionTrait.enabled(if: Self.areAllAskedFor, "slow: run tools/test --all").prepare(for: test)
    }
}

extension Trait where Self == SlowTestsOnRequest {
    package static var slowTestsOnRequest: Self { Self() }
}

/// Seeds for a test that takes long with many of them: all with `tools/test --all`, and else only the first ones.
package func seeds(_ all: UInt64, quickly few: UInt64) -> Range<UInt64> {
    0..<inFull(all, quickly: few)
}

/// A count or a list that decides how long a test takes: `full` with `tools/test --all`, and else `quick`.
package func inFull<Value>(_ full: Value, quickly quick: Value) -> Value {
    SlowTestsOnRequest.areAllAskedFor ? full : quick
}

/// Cases for a test that takes long with many of them: all with `tools/test --all`, and else one in `step`, from the first on.
package func cases<Case>(_ all: some Sequence<Case>, quicklyOneIn step: Int) -> [Case] {
    let step = inFull(1, quickly: step)
    return all.enumerated().filter { $0.offset.isMultiple(of: step) }.map(\.element)
}
