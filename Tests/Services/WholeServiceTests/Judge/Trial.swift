/// A story that gives cause for a complaint.
struct Trial: CustomStringConvertible {
    let story: Story
    let complaint: Complaint

    /// The shortest story that still causes the complaint.
    func shrunk() throws -> Trial {
        for simpler in story.simpler {
            let complaints = try StoryWorld(simpler).play(until: complaint.second + 300)
            guard let same = complaints.first(where: { $0.kind == complaint.kind && $0.node == complaint.node }) else {
                continue
            }
            return try Trial(story: simpler, complaint: same).shrunk()
        }
        return self
    }

    var description: String { "seed \(story.seed):\n\(story)\n\(complaint)" }
}

/// What the judge has found in one story.
struct Hearing {
    /// The first complaint that no known loss explains.
    let fault: Trial?
    /// The first one that a known loss explains.
    let knownLoss: Trial?

    /// A loss is known if a loop or the stop of a whole group causes it, and the story is right without them.
    init(_ story: Story) throws {
        let trials = try StoryWorld(story).play().map { Trial(story: story, complaint: $0) }
        // A detector whose runs are all short suspects no node, so its view of members loses none either.
        let hasShortRuns = story.faults.contains { $0.part == .detector && $0.times > 1 && $0.up < 10 }
        let knownKinds: [Complaint.Kind] = hasShortRuns ? [.untold, .deadMember] : [.untold]
        let loss = trials.first { knownKinds.contains($0.complaint.kind) }
        var others = trials.filter { !knownKinds.contains($0.complaint.kind) }
        var plain = story
        plain.faults.removeAll(where: \.isKnownToGoUntold)
        if loss != nil { others += try StoryWorld(plain).play().map { Trial(story: plain, complaint: $0) } }
        fault = others.first
        knownLoss = others.isEmpty ? loss : nil
    }
}

extension Fault {
    /// Phi excuses each short or polite absence, and forgets that it has.
    fileprivate var isKnownToGoUntold: Bool {
        if times > 1 { return true }
        if case .group = part { return kind == .stop }
        return part == .prober && kind == .stop
    }
}
