import PhiAccrual
import PhiConfiguration
import PhiCurl
import PhiEventLoop
import PhiEvents
import PhiPlainText
import PhiPlatform

/// Uses etcd through its JSON gateway, one member at a time. It belongs to one thread, and each request but a login blocks that for at most two seconds.
final class EtcdClient: ClusterStore {
    private let access: EtcdAccess
    private let transfers: Transfers
    private let stop: WakeUp
    private var member: Int
    /// All members accept it, so it outlasts a change of the member.
    private var token: String?
    /// The changes of an answer whose last fragment has not arrived.
    private var fragments: [KeyVersion] = []
    private var pageSize = maxPageSize
    private var watch: (transfer: Transfers.Transfer, after: Int64, searched: Int)?
    /// Members that failed in a row.
    private var failures = 0

    /// With this, a detector renews its lease in time at the next member.
    private static let timeout = Duration.seconds(2)
    /// etcd finishes hashing a password even if the client has left, so a second attempt would only add to its load.
    private static let loginTimeout = Duration.seconds(30)
    private static let maxPageSize = 500
    /// etcd limits a page only by its number of keys. That number follows the size of the last page.
    private static let usualPageBytes = 1_000_000

    /// - Parameter stop: Ends each wait.
    init(_ access: EtcdAccess, stop: WakeUp) {
        var settings = Transfers.Settings()
        (settings.caFile, settings.certFile, settings.keyFile) = (access.caFile, access.certFile, access.keyFile)
        settings.maxReceived = 256 << 20
        (self.access, transfers, self.stop) = (access, Transfers(settings), stop)
        member = access.endpoints.indices.randomElement() ?? 0
    }

    var now: Instant { MonotonicClock.now }
    var isStopped: Bool { stop.isSignalled }
    private var endpoint: String { access.endpoints[member].description }
    func error(_ reason: EtcdError.Reason) -> EtcdError { EtcdError(endpoint: endpoint, reason: reason) }

    // MARK: Members

    /// Turns to the next member after an error. Call `connect` next.
    ///
    /// - Returns: Whether etcd is away: all members have failed since `noteSuccess`, and at least twice, because a token may just have
    ///   expired. Call `backOff` then.
    func failOver() -> Bool {
        (watch, failures, member) = (nil, failures + 1, (member + 1) % access.endpoints.count)
        return failures >= max(2, access.endpoints.count)
    }

    /// Waits longer with each round of failures, but at most 2 s, so that a lease outlasts a restart of etcd.
    func backOff() {
        let rounds = failures == 0 ? 3 : failures / max(2, access.endpoints.count)
        pause(.milliseconds(125 << min(rounds, 4)) * Double.random(in: 0.5...1))
    }

    func stopWatching() { watch = nil }

    func noteSuccess() { failures = 0 }

    func pause(_ time: Duration) {
        watch = nil
        let end = MonotonicClock.now + time
        while !isStopped, MonotonicClock.now < end { wait(for: end - MonotonicClock.now) }
    }

    /// Checks the member's version, and logs in unless it has a token.
    func connect() throws(EtcdError) {
        watch = nil
        let version = try request("version", body: nil).version ?? ""
        guard !version.split(separator: ".").compactMap({ Int($0) }).lexicographicallyPrecedes([3, 4]) else {
            throw error(.tooOld(version: version))
        }
        guard token == nil, let user = access.user, let path = access.passwordFile else { return }
        // Read each time, so that a new password needs no restart.
        guard let password = readText(of: path, size: 4096)?.prefix(while: { !$0.isNewline }) else {
            throw error(.unreadablePassword(path: path, reason: lastErrorText))
        }
        guard !password.isGarbled else {
            throw error(.unreadablePassword(path: path, reason: "it is not UTF-8: \(TextEncoding.remedy)"))
        }
        let login = ["name": user, "password": String(password)]
        do {
            token = try request("v3/auth/authenticate", body: try? WireJSON.encode(login), within: Self.loginTimeout)
                .token?.escapingControls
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

    private func send(_ path: String, body: [UInt8]?, within time: Duration) -> Transfers.Transfer {
        let transfer = transfers.begin("\(endpoint)/\(path)", body: body, headers: headers, timeout: time)
        // The last requests of a program that stops are short.
        while transfer.outcome == nil, !isStopped || time <= Self.timeout {
            transfers.proceed(within: .milliseconds(200))
        }
        return transfer
    }

    /// The error of an answer. A token that etcd has refused is dropped.
    private func failure(_ reason: EtcdError.Reason) -> EtcdError {
        switch reason {
        case .unauthenticated, .forbidden, .needlessLogin: token = nil
        default: break
        }
        return error(reason)
    }

    private func request(_ path: String, body: [UInt8]?, isStreamed: Bool = false, within time: Duration = timeout)
        throws(EtcdError) -> EtcdAnswer
    {
        let transfer = send(path, body: body, within: time)
        do throws(EtcdError.Reason) {
            try transfer.outcome?.mapError(EtcdError.Reason.init).get()
            let bytes = isStreamed ? transfer.received.prefix { $0 != UInt8(ascii: "\n") } : transfer.received[...]
            return try EtcdAnswer(bytes, isStreamed: isStreamed)
        } catch { throw failure(error) }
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
            let answer = try readPage(of: rest, at: revision)
            let page = (answer.kvs ?? []).map { $0.version() }
            try receive(page)
            if revision == 0 { revision = answer.revision }
            guard answer.more == true, let last = page.last else { return revision }
            guard !isStopped else { throw error(.unreachable("this program ends")) }
            rest.start = KeyRange.only(last.key).end
        }
    }

    private func readPage(of range: KeyRange, at revision: Int64) throws(EtcdError) -> EtcdAnswer {
        let limit = pageSize
        // If this page fails, its size may be the cause.
        pageSize = max(1, limit / 4)
        do {
            let answer = try query(RangeRequest(range, limit: limit, revision: revision))
            let bytes = (answer.kvs ?? []).reduce(1) { $0 + ($1.value?.count ?? 0) }
            pageSize = max(1, min(Self.maxPageSize, 2 * limit, limit * Self.usualPageBytes / bytes))
            return answer
        } catch {
            guard error.reason == .largeAnswer, limit > 1 else { throw error }
            return try readPage(of: range, at: revision)
        }
    }

    /// Nil if no key of the range was written after this revision.
    func revision(ofAnyKeyIn range: KeyRange, after revision: Int64) throws(EtcdError) -> Int64? {
        var request = RangeRequest(range, limit: 1)
        request.minRevision = revision + 1
        return try query(request).kvs?.first?.revision.value
    }

    /// Nil if the member's metrics cannot be read.
    func health() -> EtcdHealth? {
        struct MemberList: Decodable { let members: [EtcdHealth.Member] }
        let metrics = send("metrics", body: nil, within: .seconds(1))
        guard case .success = metrics.outcome else { return nil }
        let list = send("v3/cluster/member/list", body: Array("{}".utf8), within: .seconds(1)).received
        return EtcdHealth(
            metrics: metrics.received, members: (try? WireJSON.decode(MemberList.self, from: list))?.members ?? [])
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
            // A request to read is small.
            if case .tooLarge = error.reason { throw self.error(.largeAnswer) }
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
        let request = ["create_request": WatchRequest(range, from: max(1, revision))]
        fragments = []
        let transfer = transfers.begin(
            "\(endpoint)/v3/watch", body: (try? WireJSON.encode(request)) ?? [], headers: headers, timeout: nil)
        watch = (transfer, revision, 0)
    }

    /// Reads past changes. Some key of the range must have changed in the revision `end`.
    func replay(
        _ range: KeyRange, after revision: Int64, upTo end: Int64, inPages receive: ([KeyVersion]) throws -> Void
    ) throws {
        watch(range, after: revision)
        defer { watch = nil }
        var lastChange = now
        while !isStopped, now - lastChange < .seconds(15) {
            wait(for: .milliseconds(200))
            let changes = try dequeueChanges()
            try receive(changes.filter { $0.revision <= end })
            guard let last = changes.last else { continue }
            if last.revision >= end { return }
            lastChange = now
        }
        throw error(.unreachable("its watch is silent"))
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
                fragments += (answer.events ?? []).map { $0.kv.version(isDeleted: $0.type == "DELETE") }
                if answer.fragment != true { changes += exchange(&fragments, with: []) }
            }
            if end == 0, let outcome = transfer.outcome {
                try outcome.mapError(EtcdError.Reason.init).get()
                throw .unreachable("it ended the watch")
            }
        } catch { throw failure(error) }
        transfer.received.removeFirst(end)
        watch?.searched = transfer.received.count
        return changes.filter { $0.revision > after }
    }
}

private struct WatchRequest: Encodable {
    private let key, end: String?
    private let start: String
    /// etcd then splits an answer that is larger than its limit for requests.
    private let fragment = true

    init(_ range: KeyRange, from revision: Int64) {
        key = range.fields["key"]
        end = range.fields["range_end"]
        start = "\(revision)"
    }

    private enum CodingKeys: String, CodingKey {
        case key, fragment
        case end = "range_end"
        case start = "start_revision"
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
