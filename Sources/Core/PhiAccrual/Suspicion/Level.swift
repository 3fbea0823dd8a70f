/// A named degree of certainty, such as `suspect` or `evict`, with the policy that decides when it is reached.
///
/// Different consumers may act at different degrees of certainty: that is the purpose of accrual detection.
public struct Level: Hashable, Sendable {
    /// 1 to 64 bytes, without `/` and control characters.
    public let name: String
    /// When the level suspects a node.
    public let policy: Policy
    package private(set) var origin = Origin(.standard)

    /// - Throws: `InvalidName` if the name breaks the rule above.
    public init(name: String, policy: Policy) throws(InvalidName) {
        if let reason = NodeIdentity.invalidity(ofName: name) {
            throw InvalidName(part: "level", text: name, reason: reason)
        }
        self.name = name
        self.policy = policy
    }
    private init(plain name: StaticString, _ policy: Policy) { (self.name, self.policy) = ("\(name)", policy) }

    /// The same level with another source of its policy.
    package func set(by source: Origin.Source) -> Level {
        var level = self
        level.origin = Origin(source)
        return level
    }

    package static func suspect(_ policy: Policy = .phi(8)) -> Level { Level(plain: "suspect", policy) }

    /// The default levels. `suspect` waits at least 3.2 intervals, and one more wherever that avoids a mistake in 15,000
    /// heartbeats. `evict` waits at least twenty, and one more for a mistake in a million.
    ///
    /// They state no maximum, so that a level that a user states beside them keeps its own.
    public static let standard = standard(for: .adaptive(.init()))

    /// The default levels of a detector.
    package static func standard(for model: DetectorSpec) -> [Level] {
        guard model.isAdaptive else { return [.suspect(.phi(model.nativeThreshold ?? 8))] }
        return [
            .suspect(
                Policy(.price(TimeoutRule.defaultPrice, initially: TimeoutRule.initialBudget), after: .intervals(3.2))),
            Level(plain: "evict", Policy(.price(1e6), after: .intervals(20))),
        ]
    }
}
