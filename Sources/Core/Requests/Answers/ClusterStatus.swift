import PhiAccrual
import PhiEvents

/// The condition of a detector in a cluster on etcd.
public struct ClusterStatus: Codable, Hashable, Sendable {
    /// The name of the cluster.
    public var name: String
    /// The name of this detector in it.
    public var detector: String
    /// `local` while the detector takes no part in the verdicts of the cluster.
    public var scope = VerdictScope.local
    /// Why it takes none; nil if it does, or has not tried yet.
    public var problem: String?
    /// Number of registered detectors, with this one; 0 while the scope is `local`.
    public var detectors = 0
    /// How many of the 256 shards it watches.
    public var shards = 0
    /// What the cluster works around, such as nodes that do not reach the detectors that should watch them; nil if nothing.
    public var warning: String?

    /// The random id of the cluster; nil until it is known.
    public var id: String?
    /// The number of nodes in the whole cluster.
    public var nodes: Int?
    /// The names of the registered detectors.
    public var members: [String]?
    /// The detector that sends the alerts; nil if none does.
    public var sender: String?
    /// A sentence for each detector whose settings or version differ from those of this one.
    public var differences: [String]?
    /// What else is wrong at any detector of the cluster, such as its clock.
    public var problems: [String]?
    /// The carriers that most detectors find silent; nil while the scope is `local`.
    package var silentCarriers: [Carrier]?

    package init(name: String, detector: String) { (self.name, self.detector) = (name, detector) }

    private enum CodingKeys: String, CodingKey {
        case name, detector, scope, problem, detectors, shards, warning, id, nodes, members, sender, differences,
            problems
        case silentCarriers = "silent_carriers"
    }
}

extension EventQuery {
    /// A prefix that begins with this asks for the cluster's verdicts, instead of the detector's own.
    package static let clusterPrefix = "cluster/"
}
