import PhiAccrual
import PhiEvents
import PhiTestSupport
import Testing

@Suite struct `A table of selections` {
    /// Names may contain the signs of the notation.
    private static let words = ["a", "b", "ab", "a,b", "!a", "a b", "a*", "[a]", "é", "e\u{301}"]
    private static let patterns = words + ["*", "?", "a, b", "a,!b", "b,a*", "\\*"]

    private func selection(_ random: inout SplitMix64) -> NodeSelection {
        func pattern() -> String { Self.patterns.randomElement(using: &random) ?? "" }
        func items() -> Range<Int> { 0..<Int.random(in: 0...2, using: &random) }
        let groups = items().map { _ in pattern() }
        let names = items().map { _ in Bool.random(using: &random) ? pattern() : "\(pattern())/\(pattern())" }
        let labels = items().map { _ in
            let name = ["zone", "rack", "!zone", "zone!"].randomElement(using: &random) ?? ""
            return LabelPattern(name: name, value: Bool.random(using: &random) ? pattern() : nil)
        }
        return NodeSelection(groups: groups, names: NameList(names), labels: labels)
    }

    @Test(.slow, arguments: 0..<20 as Range<UInt64>)
    func `finds each selection that contains a node, once, and no other`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var selections = (0..<200).map { _ in selection(&random) }
        var table = SelectionTable(selections)
        for removed in selections.prefix(50) {
            table[removed] = nil
            selections.removeAll { $0 == removed }
        }
        var matches = 0
        for _ in 0..<100 {
            func word() -> String { Self.words.randomElement(using: &random) ?? "" }
            guard let node = try? NodeIdentity(group: word(), name: word()) else { continue }
            let labels =
                [[:], ["zone": word()], ["zone": word(), "rack": word()]].randomElement(using: &random) ?? [:]
            let expected = Set(selections.filter { $0.contains(group: node.group, node: node.name, labels: labels) })
            let found = table.selections(containing: node, labels: labels)
            #expect(Set(found) == expected && found.count == expected.count, "\(node) \(labels)")
            matches += found.count
        }
        #expect(matches > 100)
    }
}
