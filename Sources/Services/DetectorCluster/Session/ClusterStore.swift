import HeartbeatProtocol
import PhiAccrual

/// What a detector's session needs of etcd and of clocks. `EtcdClient` describes the requests.
protocol ClusterStore: AnyObject {
    var now: Instant { get }
    var civilTime: Timestamp { get }
    func error(_ reason: EtcdError.Reason) -> EtcdError

    func read(_ key: String, at revision: Int64) throws(EtcdError) -> (version: KeyVersion?, revision: Int64)
    func read(_ range: KeyRange, inPages receive: ([KeyVersion]) throws -> Void) throws -> Int64
    func commit(_ transaction: Transaction) throws(EtcdError) -> Int64?
    func grantLease(_ id: Int64, seconds: Int) throws(EtcdError) -> (id: Int64, time: Duration)
    func keepAlive(_ lease: Int64) throws(EtcdError) -> Bool
    func watch(_ range: KeyRange, after revision: Int64)
    func dequeueChanges() throws(EtcdError) -> [KeyVersion]
}
