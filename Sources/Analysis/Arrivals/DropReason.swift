import PhiBasics

/// Why a row is no heartbeat.
package enum DropReason: String, Hashable, Sendable, CaseIterable, Encodable {
    case failedCheck = "failed_check"
    case noTime = "no_time"
    case noNode = "no_node"
    /// Another kind of record, such as a packet without a sender.
    case otherKind = "other_kind"
    /// The last record of a file whose writer was stopped.
    case incomplete
    case unreadable
}

extension DropReason {
    package func phrase(_ count: Int) -> String {
        switch self {
        case .failedCheck: counted(count, "failed check")
        case .noTime: "\(count) without a time"
        case .noNode: "\(count) without a node"
        case .otherKind: "\(count) of another kind"
        case .incomplete: "\(count) incomplete"
        case .unreadable: "\(count) unreadable"
        }
    }
}
