import PhiAccrual
import PhiProbes
import Testing

/// No text about a URL has a segment of its path with 16 characters or more. The converse: a description has each shorter one.
struct `A token in the path of a URL` {
    private func word(ofLength length: Int, using random: inout SplitMix64) -> String {
        String((0..<length).compactMap { _ in "GHIJKLMNOPQRSTUVWXYZ".randomElement(using: &random) })
    }

    @Test(arguments: 0..<200 as Range<UInt64>) func `is hidden in each text, and in each new name`(seed: UInt64) throws
    {
        var random = SplitMix64(seed: seed)
        let lengths = (0..<Int.random(in: 1...4, using: &random)).map { _ in
            [3, 15, 16, 17, 40].randomElement(using: &random) ?? 0
        }
        let segments = lengths.map { word(ofLength: $0, using: &random) }
        let ending = ["", "/", "?a=b"].randomElement(using: &random) ?? ""
        let path = "/" + segments.joined(separator: "/") + ending
        var plan = ProbePlan()
        for url in ["https://h/", "https://h\(path)"] {
            var target = try ProbeTarget(url: url, group: "g")
            target.defaultName = target.identity.name
            plan.targets.append(target)
        }
        var history = NameHistory()
        plan = history.name(plan)
        let target = plan.targets[1]
        let mistyped = (["ftp://h", "h", "https:/h"].randomElement(using: &random) ?? "") + path
        let refusal = #expect(throws: InvalidTarget.self) { try ProbeTarget(url: mistyped, group: "g") }
        let descriptions = [target.description(of: target.probe.check), target.location ?? "", refusal?.url ?? ""]
        let texts = descriptions + [target.identity.name] + plan.sentencesAboutNames
        for segment in segments {
            if segment.count >= 16 {
                #expect(!texts.contains { $0.contains(segment.prefix(8)) }, "\(texts)")
            } else {
                #expect(descriptions.allSatisfy { $0.contains("/\(segment)") }, "\(descriptions)")
            }
        }
        guard case .http(let check) = target.probe.check else { throw CancellationError() }
        #expect(check.url(at: "h") == "https://h:443\(path)")
    }

    @Test func `still tells URLs apart`() throws {
        var plan = ProbePlan()
        for token in ["a", "b", "c"].map({ String(repeating: $0, count: 20) }) {
            var target = try ProbeTarget(url: "http://h/v3/\(token)", group: "g")
            target.defaultName = target.identity.name
            plan.targets.append(target)
        }
        var history = NameHistory()
        let names = history.name(plan).targets.map(\.identity.name)
        #expect(names == ["h:80", "h:80.v3", "h:80.v3.2"])
        plan.targets.reverse()
        #expect(history.name(plan).targets.map(\.identity.name) == names.reversed())
    }
}
