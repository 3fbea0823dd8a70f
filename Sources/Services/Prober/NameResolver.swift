import PhiAccrual
import PhiCAres
import PhiPlatform
import PhiProbes

/// Asks DNS about names, and again whenever an answer is no longer valid, or the system has other name servers.
final class NameResolver {
    struct Reply {
        var query: ProbeDiscovery.Query
        var answer: NameAnswer
        /// False if c-ares has answered by itself, from `/etc/hosts`.
        var isFromServer: Bool
    }
    private var followed: Set<ProbeDiscovery.Query> = []
    /// The names whose lookups wait for an answer.
    private var pending: Set<ProbeDiscovery.Query> = []
    private var due: [ProbeDiscovery.Query: Int64] = [:]
    /// No name is due before; nil if none is.
    private var firstDue: Int64?
    private var replies: [Reply] = []
    /// The name whose lookup begins at this moment. No name server can answer so soon.
    private var beginning: ProbeDiscovery.Query?
    private let files: ReadinessSet
    private let servers: [String]
    private var channel: ares_channel?
    private let tries = DNSTries.current
    /// When c-ares may next end the tries that have timed out; nil if it may at any time.
    private var nextExpiry: Int64?
    /// What the system's file had when the channel was opened. c-ares reads that file only then.
    private var systemSettings: String?
    private var nextComparison = Int64.min

    /// Answers are kept at least for this time, whatever they say.
    private static let minValidity: Int64 = 5_000_000_000  // ns
    private static let comparisonInterval: Int64 = 1_000_000_000  // ns
    private static var presentSystemSettings: String? { readText(of: "/etc/resolv.conf", size: 16_384) }

    /// - Parameter servers: Empty: those of the system.
    /// - Throws: If c-ares cannot use them.
    init(servers: [String], watching files: ReadinessSet) throws(CannotResolve) {
        self.files = files
        self.servers = servers
        _ = Self.initialisation
        systemSettings = Self.presentSystemSettings
        channel = try openChannel()
    }
    private static let initialisation = ares_library_init(ARES_LIB_INIT_ALL)

    deinit { if let channel { ares_destroy(channel) } }

    private func openChannel() throws(CannotResolve) -> ares_channel? {
        var options = ares_options()
        options.timeout = tries.firstTimeout
        options.tries = tries.count
        options.sock_state_cb = { context, descriptor, isReadable, isWritable in
            guard let context else { return }
            let files = Unmanaged<NameResolver>.fromOpaque(context).takeUnretainedValue().files
            var interest: ReadinessSet.Interest = []
            if isReadable != 0 { interest.insert(.read) }
            if isWritable != 0 { interest.insert(.write) }
            if interest.isEmpty { return files.ignore(descriptor) }
            files.watch(descriptor, for: interest, as: ReadyFile.names(descriptor: descriptor).token)
        }
        options.sock_state_cb_data = Unmanaged.passUnretained(self).toOpaque()
        let mask = ARES_OPT_SOCK_STATE_CB | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES
        var opened: ares_channel?
        var status = phi_ares_open(&opened, options, mask, tries.maxTimeout)
        if status == ARES_SUCCESS, !servers.isEmpty {
            status = ares_set_servers_ports_csv(opened, servers.joined(separator: ","))
            if status != ARES_SUCCESS { ares_destroy(opened) }
        }
        guard status == ARES_SUCCESS else {
            throw CannotResolve(servers: servers, reason: String(cString: ares_strerror(status)))
        }
        return opened
    }

    /// Other name servers may give other answers, so all names are asked again. If no channel can be opened, the next comparison
    /// tries again.
    private func followSystemSettings(at now: Int64) {
        guard now >= nextComparison, !followed.isEmpty else { return }
        nextComparison = now + Self.comparisonInterval
        // A file that cannot be read may just be being replaced, or the process may lack a descriptor.
        guard let settings = Self.presentSystemSettings, settings != systemSettings, let opened = try? openChannel()
        else { return }
        ares_destroy(channel)
        channel = opened
        systemSettings = settings
        pending = []
        for query in followed { refresh(query) }
    }

    func follow(_ query: ProbeDiscovery.Query) {
        followed.insert(query)
        refresh(query)
    }

    /// Asks for a name soon, unless its lookup is on its way.
    func refresh(_ query: ProbeDiscovery.Query) {
        guard followed.contains(query), !pending.contains(query) else { return }
        due[query] = .min
        firstDue = .min
    }

    func followNoLonger(_ query: ProbeDiscovery.Query) {
        followed.remove(query)
        due[query] = nil
    }

    /// Those since the last call.
    func dequeueReplies() -> [Reply] { exchange(&replies, with: []) }

    /// When to call `proceed(at:)`; nil if nothing is to be done.
    func wakeUp(at now: Int64) -> Int64? {
        let next = firstDue
        guard !pending.isEmpty else { return next }
        if let nextExpiry { return min(next ?? nextExpiry, nextExpiry) }
        var time = timeval()
        guard ares_timeout(channel, nil, &time) != nil else { return next }
        let timeout = now.addingSaturated(Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_usec) * 1000)
        return min(next ?? timeout, timeout)
    }

    /// Asks for names whose answer is no longer valid, and repeats questions that were not answered.
    func proceed(at now: Int64) {
        followSystemSettings(at: now)
        if pending.isEmpty { postponeExpiry(at: now) }
        if let firstDue, firstDue <= now {
            for (query, instant) in due where instant <= now { lookUp(query) }
            self.firstDue = due.values.min()
        }
        guard !pending.isEmpty, now >= nextExpiry ?? now else { return }
        ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD)
        postponeExpiry(at: now)
    }

    private func postponeExpiry(at now: Int64) { nextExpiry = tries.expiryInterval.map { now + $0 } }

    /// A socket is ready.
    func proceed(_ descriptor: Int32, _ interest: ReadinessSet.Interest) {
        phi_ares_process_socket(channel, descriptor, interest.contains(.read), interest.contains(.write))
        // This closes idle sockets, so the next lookup has another port, and its answer is harder to forge.
        if pending.isEmpty { ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD) }
    }

    // MARK: Lookups

    /// What a callback of c-ares needs to find its lookup.
    private final class Lookup {
        unowned let resolver: NameResolver
        let query: ProbeDiscovery.Query
        init(_ resolver: NameResolver, _ query: ProbeDiscovery.Query) {
            (self.resolver, self.query) = (resolver, query)
        }
    }

    private func lookUp(_ query: ProbeDiscovery.Query) {
        due[query] = nil
        pending.insert(query)
        beginning = query
        defer { beginning = nil }
        let lookup = Unmanaged.passRetained(Lookup(self, query)).toOpaque()
        switch query {
        case .addresses(let name):
            var hints = ares_addrinfo_hints()
            hints.ai_family = AF_UNSPEC
            hints.ai_flags = ARES_AI_NOSORT
            ares_getaddrinfo(
                channel, name, nil, &hints,
                { context, status, _, list in
                    defer { ares_freeaddrinfo(list) }
                    NameResolver.answered(context, status) { list.map { NameResolver.read($0.pointee) } }
                }, lookup)
        case .services(let name):
            // With the search domains, as for addresses.
            ares_search(
                channel, name, 1, 33,  // IN SRV
                { context, status, _, bytes, count in
                    NameResolver.answered(context, status) { NameResolver.read(bytes, count) }
                }, lookup)
        }
    }

    private typealias Records = (entries: Set<NameAnswer.Entry>, validity: Int)

    private static func answered(_ context: UnsafeMutableRawPointer?, _ status: Int32, _ read: () -> Records?) {
        guard let context else { return }
        let lookup = Unmanaged<Lookup>.fromOpaque(context).takeRetainedValue()
        // The channel is going away, and ends its lookups.
        guard status != ARES_EDESTRUCTION else { return }
        let records = status == ARES_SUCCESS ? read() : nil
        let answer: NameAnswer =
            if let entries = records?.entries, !entries.isEmpty {
                .found(entries.sorted())
            } else if status == ARES_ENOTFOUND {
                .missing("the name does not exist")
            } else if status == ARES_ENODATA || records != nil {
                .missing("the name has no such record")
            } else if status == ARES_ECONNREFUSED {
                // c-ares 1.18 has the same code for servers that answer SERVFAIL or REFUSED.
                .unanswered("could not contact dns servers, or they report a failure")
            } else {
                .unanswered(
                    String(cString: ares_strerror(status == ARES_SUCCESS ? ARES_EBADRESP : status)).lowercased())
            }
        lookup.resolver.note(answer, validity: records?.validity ?? 0, to: lookup.query)
    }

    /// - Parameter validity: In seconds.
    private func note(_ answer: NameAnswer, validity: Int, to query: ProbeDiscovery.Query) {
        pending.remove(query)
        guard followed.contains(query) else { return }
        let end = SystemClock.monotonic.addingSaturated(
            max(Self.minValidity, Int64(min(validity, 86_400)) * 1_000_000_000))
        (due[query], firstDue) = (end, min(firstDue ?? end, end))
        replies.append(Reply(query: query, answer: answer, isFromServer: query != beginning))
    }

    private static func read(_ list: ares_addrinfo) -> Records {
        var (entries, validity) = (Set<NameAnswer.Entry>(), Int?.none)
        var node = list.nodes
        while let present = node?.pointee {
            if let address = present.ai_addr.flatMap({ InternetAddress($0) }) {
                entries.insert(.init(host: "\(address)"))
            }
            validity = min(validity ?? .max, max(0, Int(present.ai_ttl)))
            node = present.ai_next
        }
        return (entries, validity ?? 0)
    }

    private static func read(_ bytes: UnsafeMutablePointer<UInt8>?, _ count: Int32) -> Records? {
        var list: UnsafeMutablePointer<ares_srv_reply>?
        let status = ares_parse_srv_reply(bytes, count, &list)
        defer { ares_free_data(list) }
        guard status == ARES_SUCCESS || status == ARES_ENODATA else { return nil }
        var entries: Set<NameAnswer.Entry> = []
        var reply = list
        while let present = reply?.pointee {
            // The host "." says that there is no such service (RFC 2782).
            if let host = present.host.map({ String(cString: $0) }), !host.isEmpty, host != "." {
                entries.insert(.init(host: host, port: present.port))
            }
            reply = present.next
        }
        let message = UnsafeRawBufferPointer(start: bytes, count: Int(max(0, count)))
        return (entries, DNSAnswer.shortestTTL(in: message) ?? 0)
    }
}

/// Names cannot be resolved at all.
package struct CannotResolve: Error, Hashable, Sendable, CustomStringConvertible {
    package let servers: [String]
    package let reason: String
    package var description: String {
        let place = servers.isEmpty ? "those of the system" : servers.joined(separator: ", ")
        return "cannot use the name servers (\(place)): \(reason); give addresses such as 127.0.0.1:8600"
    }
}
