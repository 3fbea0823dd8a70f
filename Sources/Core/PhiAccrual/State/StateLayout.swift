import PhiBinaryCoding

/// Versions of the layout of a node's stored state, apart from its model's.
///
/// Checkpoints and persisted nodes name their layout, so that every later version can read them. A change of any byte,
/// such as a new field, needs a new version here and a branch on `BinaryReader.layout` where the field is read.
/// Code that converts an earlier layout belongs in the folder `Former`.
package enum StateLayout {
    /// Version 1, of program version 0.1.0: emitted notice codes as one flag per code, in the order of that program.
    static let codesByPosition: UInt32 = 1
    /// Version 2: emitted notice codes by name.
    static let codesByName: UInt32 = 2
    /// Version 3: budgets of young nodes, assumed intervals, and closed connections.
    static let initialBudgets: UInt32 = 3
    /// Version 4, of program version 0.2.0: lives and restarts of nodes, and what is known of their discarded heartbeats and held silences.
    package static let lives: UInt32 = 4
    /// Version 5: how much of its time a silent node has used, what has spared it, the rules for goodbyes and closed connections,
    /// batches of any spacing, prices with a budget of young nodes, and plain timeouts.
    static let countdowns: UInt32 = 5
    /// Version 6, of program version 0.3.0: jobs.
    package static let jobs = JobLayout.first
    /// Version 7, of program version 0.4.0: exceptional silences and their causes, heartbeats that have waited, evidence of batches, what single nodes
    /// have contributed to their group, and the schedules and runs of jobs.
    static let outages: UInt32 = 7
    /// Version 8: the evidence of a new pace, and recurring stalls and phases.
    static let paces: UInt32 = 8
    /// Version 9: the facts of a silence in place of its deadlines, and the causes of suspicions.
    package static let silences: UInt32 = 9
    /// Version 10, of program version 0.5.0: several open runs of a job, with their identifiers.
    package static let runs = JobLayout.runs
    /// Version 11: what a node has announced and delivered, its recent peaks of lateness, and the regularity of its habits.
    static let contract: UInt32 = 11
    /// Version 12, of program version 0.6.0: the absence that a goodbye has announced, and permanent groups.
    static let absences: UInt32 = 12
    /// Version 13, of program version 0.7.0: the adaptive model has one histogram, and a job knows its finished runs. `FormerModel` reads the models of all earlier versions.
    static let oneHistogram: UInt32 = 13
    /// Version 14: a stall has no rhythm.
    static let repetitions: UInt32 = 14
    /// Version 15, of program version 0.8.0: the carriers of nodes, and their holds.
    static let carriers: UInt32 = 15
    /// Version 16: a node knows whether its carrier is silent, and a carrier knows what it has declared. A suspected node knows
    /// whether it is heard again. The first heartbeats of a node may be trials.
    static let silentCarriers: UInt32 = 16
    package static let current = silentCarriers

    /// What a version says after the version of the model.
    static func suffix(_ layout: UInt32) -> String { " node/\(layout)" }
}

extension DetectorSpec {
    /// Version of the stored state, as persisted nodes and checkpoints name it.
    package var persistedVersion: String { version(of: StateLayout.current) }

    private func version(of layout: UInt32) -> String { stateVersion + StateLayout.suffix(layout) }

    /// The layout that a version names; nil if this detector cannot read it. Called for each stored node of a start, so
    /// it allocates nothing.
    func layout(of version: String) -> UInt32? {
        let (version, model) = (version.utf8, stateVersion.utf8)
        guard version.starts(with: model) else { return nil }
        return (StateLayout.codesByPosition...StateLayout.current).last {
            version.dropFirst(model.count).elementsEqual(StateLayout.suffix($0).utf8)
        }
    }

    /// The versions of checkpoints that can be read, for messages.
    var readableVersions: String {
        "\(stateVersion) without a node version, or with node/\(StateLayout.codesByPosition) "
            + "to node/\(StateLayout.current)"
    }

    /// Whether persisted state of this version can be read.
    package func canRead(_ version: String) -> Bool { layout(of: version) != nil }

    /// For how long a node had been silent when it was persisted, in nanoseconds; 0 if the bytes do not say it. With the node's
    /// last arrival, that is a sign of life of a detector that heard no node before it was killed.
    package func persistedSilence(in bytes: [UInt8], of version: String) -> Int64 {
        guard let layout = layout(of: version), layout >= StateLayout.countdowns else { return 0 }
        var reader = BinaryReader(bytes)
        reader.layout = layout
        return (try? Countdown(from: &reader))?.silence ?? 0
    }
}
