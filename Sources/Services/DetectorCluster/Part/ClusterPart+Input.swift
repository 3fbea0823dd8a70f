import PhiDetectorService

extension ClusterPart {
    enum Input: Sendable {
        case detector(ClusterLink.Report)
        case condition(ClusterLink.Condition)
        /// From the monotonic clock to the machine's time of day, in nanoseconds.
        case machineOffset(Int64)
        /// Why the role files cannot be shared; nil if they can.
        case accessProblem(String?)
        case etcd(EtcdNews)
        /// Another detector has said that it works with etcd.
        case peerWorks
    }
}
