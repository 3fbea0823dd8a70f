import Curl
import EventLoop
import HeartbeatProtocol
import PhiAccrual
import PhiConfiguration
import Platform

/// Uses etcd through its JSON gateway, one member at a time. It belongs to one thread, and each request blocks that for at most two seconds.
final class EtcdClient {
    private let access: EtcdAccess
    private let transfers: Transfers
    private let stop: WakeUp
    private var member = 0
    private var token: String?
    private var watch: (transfer: Transfers.Transfer, after: Int64, searched: Int)?
    /// Members that failed in a row.
    private var failures = 0

    /// With this, a detector renews its lease in time at the next member.
    private static let timeout = Duration.seconds(2)
    private static let pageSize = 500

    /// - Parameter stop: Ends each wait.
    init(_ access: EtcdAccess, stop: WakeUp) {
        var settings = Transfers.Settings()
        (settings.caFile, settings.certFile, settings.keyFile) = (access.caFile, access.certFile, access.keyFile)
        settings.maxReceived = 256 << 20
        (self.access, transfers, self.stop) = (access, Transfers(settings), stop)
    }

    var isStopped: Bool { stop.isSignalled }
    private var endpoint: String { access.endpoints[member].description }
    func error(_ reason: EtcdError.Reason) -> EtcdError { EtcdError(endpoint: endpoint, reason: reason) }

    // MARK: Members

    /// Turns to the next member after an error. Call `logIn` next.
    ///
    /// - Returns: Whether etcd is away: all members have failed since `noteSuccess`, and at least twice, because a token may just have
    ///   expired. It has then paused for a moment.
    func failOver() -> Bool {
        (watch, failures, member) = (nil, failures + 1, (member + 1) % access.endpoints.count)
        guard failures >= max(2, access.endpoints.count) else { return false }
        pause(.milliseconds(300))
        return true
    }

    func noteSuccess() { failures = 0 }

    func pause(_ time: Duration) {
        watch = nil
        let end = MonotonicClock.now + time
        while !isStopped, MonotonicClock.now < end { wait(for: end - MonotonicClock.now) }
    }

    func logIn() throws(EtcdError) {
        (token, watch) = (nil, nil)
        let version = try request("version", body: nil).version ?? ""
        guard !version.split(separator: ".").compactMap({ Int($0) }).lexicographicallyPrecedes([3, 4]) else {
            throw error(.tooOld(version: version))
        }
        guard let user = access.user, let path = access.passwordFile else { return }
        // Read each time, so that a new password needs no restart.
        guard let password = readText(of: path, size: 4096) else {
            throw error(.unreadablePassword(path: path, reason: lastErrorText))
        }
        let login = ["name": user, "password": String(password.prefix { !$0.isNewline })]
        do {
            token = try call("auth/authenticate", login).token?.escapingControls
        } catch {
            // As etcd's own client does. When authentication is enabled, the next request fails, and a login follows.
            guard error.reason == .needlessLogin else { throw error }
        }
    }

    // MARK: Requests

    /// Without a leader, a member would keep a watch open and silent.
    private var headers: [String] { ["Grpc-Metadata-hasleader: true"] + (token.map { ["Authorization: \($0)"] } ?? []) }

    private func call(_ path: String, _ body: some Encodable, isStreamed: Bool = false) throws(EtcdError) -> EtcdAnswer
    {
        try request("v3/\(path)", body: (try? WireJSON.encode(body)) ?? [], isStreamed: isStreamed)
    }

    private func request(_ path: String, body: [UInt8]?, isStreamed: Bool = false) throws(EtcdError) -> EtcdAnswer {
        let transfer = transfers.begin("\(endpoint)/\(path)", body: body, headers: headers, timeout: Self.timeout)
        while transfer.outcome == nil { transfers.proceed(within: Self.timeout) }
        do throws(EtcdError.Reason) {
            try transfer.outcome?.mapError(EtcdError.Reason.init).get()
            let bytes = isStreamed ? transfer.received.prefix { $0 != UInt8(ascii: "\n") } : transfer.received[...]
            return try EtcdAnswer(bytes, isStreamed: isStreamed)
        } catch { throw self.error(error) }
    }

    /// - Returns: The revision in which it wrote; nil if it had no effect.
    func commit(_ transaction: Transaction) throws(EtcdError) -> Int64? {
        let answer = try call("kv/txn", transaction)
        return answer.isEffective ? answer.revision : nil
    }

    /// Reads keys as they are at one revision, which it returns.
    @discardableResult
    func read(_ range: KeyRange, inPages receive: ([KeyVersion]) throws -> Void) throws -> Int64 {
        var (rest, revision) = (range, Int64(0))
        while true {
            let answer = try query(RangeRequest(rest, limit: Self.pageSize, revision: revision))
            let page = (answer.kvs ?? []).map { $0.version() }
            try receive(page)
            if revision == 0 { revision = answer.revision }
            guard answer.more == true, let last = page.last else { return revision }
            guard !isStopped else { throw error(.unreachable("this program ends")) }
            rest.start = KeyRange.only(last.key).end
        }
    }

    /// - Parameter revision: 0 is the present one.
    /// - Returns: The key, if it exists, and the present revision.
    func read(_ key: String, at revision: Int64 = 0) throws(EtcdError) -> (version: KeyVersion?, revision: Int64) {
        let answer = try query(RangeRequest(.only(key), revision: revision))
        return (answer.kvs?.first?.version(), answer.revision)
    }

    func count(_ range: KeyRange) throws(EtcdError) -> Int {
        try query(RangeRequest(range, isCountOnly: true)).count.flatMap { Int($0) } ?? 0
    }

    private func query(_ request: RangeRequest) throws(EtcdError) -> EtcdAnswer {
        do { return try call("kv/range", request) } catch {
            // This member works, and the next one may be the former leader, which hangs.
            guard error.reason == .leaderChanged else { throw error }
            return try call("kv/range", request)
        }
    }

    // MARK: Leases

    /// - Parameter id: 0 lets etcd choose.
    /// - Returns: With the time that was granted: etcd raises it to 1.5 of its election timeouts.
    func grantLease(_ id: Int64 = 0, seconds: Int) throws(EtcdError) -> (id: Int64, time: Duration) {
        let answer = try call("lease/grant", ["ID": "\(id)", "TTL": "\(seconds)"])
        guard let granted = answer.leaseID.flatMap({ Int64($0) }) else { throw error(.other("no lease was granted")) }
        return (granted, .seconds(max(seconds, answer.timeToLive.flatMap { UInt16($0) }.map(Int.init) ?? 0)))
    }

    /// - Returns: False if the lease has ended.
    func keepAlive(_ lease: Int64) throws(EtcdError) -> Bool {
        try call("lease/keepalive", ["ID": "\(lease)"], isStreamed: true).timeToLive.flatMap { Int($0) } ?? 0 > 0
    }

    func revoke(_ lease: Int64) throws(EtcdError) { _ = try call("lease/revoke", ["ID": "\(lease)"]) }

    // MARK: Watching

    /// Begins to receive the changes after a revision, instead of those of an earlier watch.
    func watch(_ range: KeyRange, after revision: Int64) {
        // Not from the next one: if etcd has compacted exactly that, it leaves out its deletions without an error.
        let request = ["create_request": range.fields.merging(["start_revision": "\(max(1, revision))"]) { $1 }]
        let transfer = transfers.begin(
            "\(endpoint)/v3/watch", body: (try? WireJSON.encode(request)) ?? [], headers: headers, timeout: nil)
        watch = (transfer, revision, 0)
    }

    /// Waits until bytes arrive, a signal comes, or the time is over.
    func wait(for time: Duration, orOn signals: [WakeUp] = []) {
        let hasNews = watch.map { $0.transfer.received.count > $0.searched || $0.transfer.outcome != nil } ?? false
        transfers.proceed(within: hasNews ? .zero : time, orOn: signals + [stop])
    }

    /// The changes of whole revisions that have arrived, in order.
    /// - Throws: `compacted` if etcd no longer has some of them.
    func dequeueChanges() throws(EtcdError) -> [KeyVersion] {
        guard let (transfer, after, searched) = watch else { return [] }
        let end = transfer.received[searched...].lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
        var changes: [KeyVersion] = []
        do throws(EtcdError.Reason) {
            for line in transfer.received[..<end].split(separator: UInt8(ascii: "\n")) {
                let answer = try EtcdAnswer(line, isStreamed: true)
                if answer.compactRevision != nil { throw .compacted }
                if answer.canceled == true { throw .init(message: answer.cancelReason ?? "the watch was cancelled") }
                changes += (answer.events ?? []).map { $0.kv.version(isDeleted: $0.type == "DELETE") }
            }
            if end == 0, let outcome = transfer.outcome {
                try outcome.mapError(EtcdError.Reason.init).get()
                throw .unreachable("it ended the watch")
            }
        } catch { throw self.error(error) }
        transfer.received.removeFirst(end)
        watch?.searched = transfer.received.count
        return changes.filter { $0.revision > after }
    }
}

extension EtcdError.Reason {
    fileprivate init(_ failure: Transfers.Failure) {
        switch failure {
        case .tls(let detail): self = .tls(detail)
        case .unreachable(let detail): self = .unreachable(detail)
        }
    }
}
