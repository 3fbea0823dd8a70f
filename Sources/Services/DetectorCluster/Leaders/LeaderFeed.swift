import PhiAccrual
import PhiConfiguration
import PhiEventLoop

/// Asks etcd who leads a group: once a second, and at each change. For a candidate, it also claims the terms of its node.
package struct LeaderFeed: ~Copyable {
    package enum Item: Sendable {
        /// Nil if no node of the group is present. The instant is one of `BootClock`.
        case answer(Leader?, Claim, asked: Instant)
        case problem(String)
        /// The last detector has gone, one is back, or the candidate may not write.
        case note(String)
    }
    /// What has become of the candidate's last job.
    package struct JobState: Sendable {
        /// As `Leadership.spentToken`.
        package var spentToken: Int64?
        /// As `Leadership.endedToken`.
        package var endedToken: Int64?
        package var hasFailed = false

        package init() {}
    }
    private let reader: ClusterReader
    private let group: String
    private let members: Int
    private var key: String { reader.keys.leader(GroupName(group)) }

    package init(group: String, cluster: String, etcd: EtcdAccess, stop: WakeUp) {
        reader = ClusterReader(cluster: cluster, etcd: etcd, stop: stop)
        (self.group, members) = (group, etcd.endpoints.count)
    }

    /// Returns when `stop` is signalled.
    /// - Throws: If the cluster has no leaders.
    package func run(for candidate: Candidate?, job: () -> JobState, deliver: (Item) -> Void) throws {
        var candidacy = candidate.map { Candidacy($0, in: GroupName(group), keys: reader.keys, etcd: reader.etcd) }
        defer { candidacy?.withdraw(isClean: !job().hasFailed, endedToken: job().endedToken) }
        @discardableResult func ask() throws(EtcdError) -> Int64 {
            let asked = BootClock.now
            let (version, revision) = try reader.etcd.read(key)
            let leader = Stored<LeaderRecord>(version)
            do throws(EtcdError) {
                let claim = try candidacy?.claim(leader, spentToken: job().spentToken) ?? .none
                deliver(.answer(Leader(leader), claim, asked: asked))
            } catch {
                if let candidacy, !candidacy.mayWrite {
                    deliver(.note(Self.warning(withoutRightsOn: candidacy.neededKeys)))
                }
                throw error
            }
            return revision
        }
        try reader.repeatSessions { definition, _ in
            guard definition.presence != nil else { throw NoPresence() }
            // A watch may be behind by any time, so it only says when to ask.
            try reader.watch(.only(key), after: try ask(), in: definition) { _, news in
                if let news { deliver(.note(news)) }
                try ask()
            }
        } onProblem: {
            deliver(.problem($0))
        }
    }

    private static func warning(withoutRightsOn keys: String) -> String {
        "warning: the user of etcd may not claim the lead. So a second machine under this name would run the command with the "
            + "same token, and the node keeps the lead if it loses etcd. Give the user readwrite on \(keys), and restart 'phi lead'"
    }

    /// Ends the presence of a node that still leads. The detectors make it present again, and so it becomes last in line.
    package func resign(_ leader: Leader) throws(EtcdError) {
        guard let node = try? NodeIdentity(group: group, name: leader.node) else { return }
        for attempt in 1... {
            do {
                try reader.etcd.connect()
                let stored = Stored<LeaderRecord>(try reader.etcd.read(key).version)
                guard Leader(stored) == leader else { return }
                _ = try reader.etcd.commit(
                    Transaction(
                        conditions: [.revision(of: key, is: stored.revision)],
                        operations: [.delete(reader.keys.presence(node))]))
                return
            } catch {
                guard attempt < members, error.reason != .forbidden else { throw error }
                _ = reader.etcd.failOver()
            }
        }
    }
}

extension Leader {
    init?(_ stored: Stored<LeaderRecord>) {
        guard let record = stored.value, let token = stored.token else { return nil }
        self.init(node: record.node, token: token, labels: record.labels)
    }
}

private struct NoPresence: Error, CustomStringConvertible {
    var description: String { "the cluster has no leaders, because its detectors run with --presence off" }
}
