import PhiEvents
import Testing

@Suite struct `A selection of nodes` {
    @Test func `without parts contains everything`() {
        #expect(NodeSelection().contains(group: nil, node: nil, labels: [:]))
    }
    @Test(arguments: [
        ("edge/edge-1", true), ("edge/*", true), ("edge-?", true), ("*", true), ("e*/*1", true), ("edge-[12]", true),
        ("edge", false), ("edge/edge", false), ("lab/*", false), ("edge-1/*", false),
    ])
    func `matches names by patterns`(pattern: String, isMatch: Bool) throws {
        #expect(try NodePattern(pattern).matches(group: "edge", node: "edge-1") == isMatch)
    }
    @Test func `needs all labels, and one of the groups and of the patterns`() throws {
        let selection = NodeSelection(
            groups: ["a", "b"], patterns: [try NodePattern("x*"), try NodePattern("y")],
            labels: [try LabelPattern("zone=1"), try LabelPattern("rack")])
        let labels = ["zone": "1", "rack": "", "other": "x"]
        #expect(selection.contains(group: "b", node: "y", labels: labels))
        #expect(!selection.contains(group: "c", node: "y", labels: labels))
        #expect(!selection.contains(group: "b", node: "z", labels: labels))
        #expect(!selection.contains(group: "b", node: "y", labels: ["zone": "1"]))
        #expect(!selection.contains(group: "b", node: "y", labels: ["zone": "2", "rack": "4"]))
    }
    @Test(arguments: ["", "/", "a/", "/b", "a/b/c"]) func `refuses what is no pattern`(text: String) {
        #expect(throws: ControlError.self) { try NodePattern(text) }
    }
    @Test(arguments: ["", "=x"]) func `refuses what is no label`(text: String) {
        #expect(throws: ControlError.self) { try LabelPattern(text) }
    }
}
