import PhiAccrual
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@Suite struct `The notation of selections` {
    private func name(from signs: String, using random: inout SplitMix64) -> String {
        String((0..<Int.random(in: 1...4, using: &random)).compactMap { _ in signs.randomElement(using: &random) })
    }

    @Test(arguments: seeds(300, quickly: 100)) func `selects what is listed and not excluded, also after the wire`(
        seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        let items = (0...seed % 4).map { _ in
            (name: name(from: "ab", using: &random), isPrefix: random.chance(0.5), isExcluded: random.chance(0.3))
        }
        let texts = items.map { ($0.isExcluded ? "!" : "") + $0.name + ($0.isPrefix ? "*" : "") }
        let list = texts.joined(separator: ", ")
        let selections = [
            NodeSelection(groups: texts), NodeSelection(groups: [list]), try NodeSelection(groups: [], nodes: texts),
            try NodeSelection(groups: [], nodes: [], labels: ["zone=\(list)"]),
        ]
        for selection in selections {
            #expect(try ControlFrame(.detector(.suggest(selection))).request() == .detector(.suggest(selection)))
            for candidate in (0..<10).map({ _ in name(from: "ab", using: &random) }) {
                let matching = items.filter { $0.isPrefix ? candidate.hasPrefix($0.name) : candidate == $0.name }
                let isWanted =
                    !matching.contains { $0.isExcluded } && (!matching.isEmpty || items.allSatisfy { $0.isExcluded })
                #expect(selection.contains(group: candidate, node: candidate, labels: ["zone": candidate]) == isWanted)
                let topic = FeedTopic(level: "suspect", group: candidate, node: candidate)
                #expect(!isWanted || selection.mayBeNamed(in: Array(topic.description.utf8)[...]))
            }
        }
    }

    @Test(arguments: seeds(500, quickly: 100)) func `still matches any name literally`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let odd = name(from: "ab,![]*?\\ ", using: &random)
        let node = try NodeIdentity(group: odd, name: odd)
        let exact = [NodeSelection(.node(node)), NodeSelection(.group(odd))]
        let written = [
            NodeSelection(groups: [odd]), try NodeSelection(groups: [], nodes: ["\(node)"], labels: ["zone=\(odd)"]),
        ]
        for selection in exact + written { #expect(selection.contains(group: odd, node: odd, labels: ["zone": odd])) }
        for selection in exact where odd != "a" { #expect(!selection.contains(group: "a", node: "a", labels: [:])) }
    }

    @Test func `rules out the topics of other nodes by their bytes`() throws {
        let topic = Array(FeedTopic(level: "suspect", group: "web", node: "web-1").description.utf8)[...]
        #expect(try NodeSelection(groups: [], nodes: ["web/web-1"]).mayBeNamed(in: topic))
        #expect(try !NodeSelection(groups: [], nodes: ["web/web-2"]).mayBeNamed(in: topic))
        #expect(!NodeSelection(groups: ["db"]).mayBeNamed(in: topic))
    }

    @Test(arguments: ["", ",", " ", "!"]) func `selects nothing with an empty list`(text: String) {
        #expect(!NodeSelection(groups: [text]).admits(group: "web"))
        #expect(
            NodeSelection(groups: [text]).mayBeNamed(in: Array("e1/".utf8)[...]), "only a plain name rules a topic out")
    }
}
