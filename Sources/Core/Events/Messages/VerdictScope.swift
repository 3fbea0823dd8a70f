/// Whose verdict an event is, in a cluster on etcd.
public enum VerdictScope: String, Codable, Hashable, Sendable {
    /// That of one detector which cannot use etcd at present.
    case local
    /// That of a majority.
    case cluster
}
