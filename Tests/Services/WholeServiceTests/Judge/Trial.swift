/// A story that gives cause for a complaint.
struct Trial: CustomStringConvertible {
    let story: Story
    let complaint: Complaint
    var detectors = 1

    /// The shortest story that still causes the complaint.
    func shrunk() throws -> Trial {
        for simpler in story.simpler {
            let complaints = try StoryWorld(simpler, detectors: detectors).play(until: complaint.second + 300)
            guard let same = complaints.first(where: { $0.kind == complaint.kind && $0.node == complaint.node }) else {
                continue
            }
            return try Trial(story: simpler, complaint: same, detectors: detectors).shrunk()
        }
        return self
    }

    var description: String { "seed \(story.seed):\n\(story)\n\(complaint)" }
}
