import PhiAccrual
import PhiDetectorService
import PhiEvents

/// What a detector tells the others about itself. Unlike a change of its registration, a new report affects no vote.
struct MemberReport: Codable, Hashable, Sendable {
    var clock: ClusterClock.Reading
    var hasReceivers: Bool
    var problems: [String]
    var warning: String?
    /// What keeps the detector from doing all its work, such as a full disk.
    var troubles: [String]
    /// Nil until the detector loop has turned once.
    var silentCarriers: [Carrier]?

    private enum CodingKeys: String, CodingKey {
        case clock, problems, warning, troubles
        case silentCarriers = "silent_carriers"
        case hasReceivers = "has_receivers"
    }
}

extension MemberReport {
    init(
        of member: ClusterMember, _ sender: SenderRole, _ condition: ClusterLink.Condition, problems: [String],
        clock: ClusterClock.Reading
    ) {
        let warnings = [member.doubts.missed.warning(of: member.name), sender.warning(of: member)].compactMap(\.self)
        self.init(
            clock: clock, hasReceivers: !condition.receivers.isEmpty,
            problems: problems + sender.problems(of: member.name),
            warning: warnings.isEmpty ? nil : warnings.joined(separator: "; "),
            troubles: condition.troubles, silentCarriers: condition.silentCarriers)
    }

    /// A new reading of the clock is no news.
    func hasNews(after stored: MemberReport?) -> Bool {
        var stored = stored
        stored?.clock = clock
        return stored != self
    }
}
