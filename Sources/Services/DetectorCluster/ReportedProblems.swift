/// The problems that were reported since a cluster could last be used, so that each is reported once.
package struct ReportedProblems: Sendable {
    /// Their texts come from the network.
    private static let limit = 100
    private var problems: Set<String> = []

    package init() {}

    var isEmpty: Bool { problems.isEmpty }

    /// Returns whether to report it.
    package mutating func note(_ problem: String) -> Bool {
        problems.count < Self.limit && problems.insert(problem).inserted
    }
}
