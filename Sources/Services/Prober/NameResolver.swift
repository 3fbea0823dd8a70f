import CAres
import PhiAccrual
import Platform
import Probes

/// Follows what DNS says about names: it asks again whenever an answer is no longer valid.
///
/// While a name cannot be resolved, its last answer stays: that DNS fails, or lost a name, says nothing about the hosts.
final class NameResolver {
    /// A host and port of a service, from an SRV record.
    struct Service: Hashable, Comparable {
        var host: String
        var port: UInt16
        static func < (a: Service, b: Service) -> Bool { (a.host, a.port) < (b.host, b.port) }
    }
    enum Answer: Hashable {
        /// Sorted, those of IPv4 first: many hosts have no route for IPv6.
        case addresses([String])
        case services([Service])
    }
    struct Name: Hashable {
        /// The last one; nil if there was none.
        var answer: Answer?
        /// Why there is no newer one.
        var failure: String?
    }
    private var names: [ProbeDiscovery.Query: Name] = [:]
    private var pending: [Int: ProbeDiscovery.Query] = [:]
    private var next = 0
    private var followers: [ProbeDiscovery.Query: Int] = [:]
    private var due: [ProbeDiscovery.Query: Int64] = [:]
    /// No name is due before; nil if none is.
    private var firstDue: Int64?
    private var changed: [ProbeDiscovery.Query] = []
    private let files: ReadinessSet
    private var channel: ares_channel?

    /// Answers are kept at least for this time, whatever they say.
    private static let minValidity: Int64 = 5_000_000_000  // ns

    /// - Parameter servers: Empty: those of the system.
    /// - Throws: If c-ares cannot use them.
    init(servers: [String], watching files: ReadinessSet) throws(CannotResolve) {
        self.files = files
        _ = Self.initialisation
        var options = ares_options()
        (options.timeout, options.tries) = (2000, 2)  // ms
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
        var status = ares_init_options(&channel, &options, mask)
        if status == ARES_SUCCESS, !servers.isEmpty {
            status = ares_set_servers_ports_csv(channel, servers.joined(separator: ","))
        }
        guard status == ARES_SUCCESS else {
            throw CannotResolve(servers: servers, reason: String(cString: ares_strerror(status)))
        }
    }
    private static let initialisation = ares_library_init(ARES_LIB_INIT_ALL)

    deinit { if let channel { ares_destroy(channel) } }

    /// Follows a name until `followNoLonger` was called as often.
    func follow(_ query: ProbeDiscovery.Query) {
        followers[query, default: 0] += 1
        guard names[query] == nil else { return }
        names[query] = Name()
        (due[query], firstDue) = (.min, .min)
    }

    func followNoLonger(_ query: ProbeDiscovery.Query) {
        guard let count = followers[query] else { return }
        followers[query] = count > 1 ? count - 1 : nil
        if count <= 1 { (names[query], due[query]) = (nil, nil) }
    }

    /// What is known of a name; nil if it is not followed.
    subscript(query: ProbeDiscovery.Query) -> Name? { names[query] }

    /// The names of which something else is known than at the last call.
    func takeChanged() -> [ProbeDiscovery.Query] {
        defer { changed = [] }
        return changed
    }

    /// When to call `proceed(at:)`; nil if nothing is to be done.
    func wakeUp(at now: Int64) -> Int64? {
        let next = firstDue
        guard !pending.isEmpty else { return next }
        var time = timeval()
        guard ares_timeout(channel, nil, &time) != nil else { return next }
        let timeout = now.addingSaturated(Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_usec) * 1000)
        return min(next ?? timeout, timeout)
    }

    /// Asks for names whose answer is no longer valid, and repeats questions that were not answered.
    func proceed(at now: Int64) {
        if let firstDue, firstDue <= now {
            for (query, instant) in due where instant <= now { lookUp(query) }
            self.firstDue = due.values.min()
        }
        if !pending.isEmpty { ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD) }
    }

    /// A socket is ready.
    func proceed(_ descriptor: Int32, _ interest: ReadinessSet.Interest) {
        ares_process_fd(
            channel, interest.contains(.read) ? descriptor : ARES_SOCKET_BAD,
            interest.contains(.write) ? descriptor : ARES_SOCKET_BAD)
    }

    // MARK: Lookups

    /// What a callback of c-ares needs to find its lookup.
    private final class Lookup {
        unowned let resolver: NameResolver
        let query: ProbeDiscovery.Query
        let number: Int
        init(_ resolver: NameResolver, _ query: ProbeDiscovery.Query, _ number: Int) {
            (self.resolver, self.query, self.number) = (resolver, query, number)
        }
    }

    private func lookUp(_ query: ProbeDiscovery.Query) {
        due[query] = nil
        next += 1
        pending[next] = query
        let lookup = Unmanaged.passRetained(Lookup(self, query, next)).toOpaque()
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
            ares_query(
                channel, name, 1, 33,  // IN SRV
                { context, status, _, bytes, count in
                    NameResolver.answered(context, status) { NameResolver.read(bytes, count) }
                }, lookup)
        }
    }

    private static func answered(
        _ context: UnsafeMutableRawPointer?, _ status: Int32, _ read: () -> (Answer, validity: Int)?
    ) {
        guard let context else { return }
        let lookup = Unmanaged<Lookup>.fromOpaque(context).takeRetainedValue()
        // The resolver is going away, and ends its lookups.
        guard status != ARES_EDESTRUCTION else { return }
        let answer = status == ARES_SUCCESS ? read() : nil
        let failure = answer == nil ? String(cString: ares_strerror(status)).lowercased() : nil
        lookup.resolver.note(
            answer?.0, failure: failure, validity: answer?.validity ?? 0, to: lookup.query, lookup.number)
    }

    private func note(
        _ answer: Answer?, failure: String?, validity: Int, to query: ProbeDiscovery.Query, _ number: Int
    ) {
        pending[number] = nil
        guard names[query] != nil else { return }
        let end = SystemClock.monotonic.addingSaturated(
            max(Self.minValidity, Int64(min(validity, 86_400)) * 1_000_000_000))
        (due[query], firstDue) = (end, min(firstDue ?? end, end))
        let name = Name(answer: answer ?? names[query]?.answer, failure: failure)
        guard names[query] != name else { return }
        names[query] = name
        changed.append(query)
    }

    private static func read(_ list: ares_addrinfo) -> (Answer, validity: Int) {
        var (addresses, validity) = (Set<String>(), Int.max)
        var node = list.nodes
        while let present = node?.pointee {
            if let address = present.ai_addr.flatMap({ InternetAddress($0) }) { addresses.insert("\(address)") }
            validity = min(validity, max(0, Int(present.ai_ttl)))
            node = present.ai_next
        }
        let sorted = addresses.sorted { ($0.contains(":") ? 1 : 0, $0) < ($1.contains(":") ? 1 : 0, $1) }
        return (.addresses(sorted), validity)
    }

    private static func read(_ bytes: UnsafeMutablePointer<UInt8>?, _ count: Int32) -> (Answer, validity: Int)? {
        var list: UnsafeMutablePointer<ares_srv_reply>?
        guard ares_parse_srv_reply(bytes, count, &list) == ARES_SUCCESS else { return nil }
        defer { ares_free_data(list) }
        var services: Set<Service> = []
        var reply = list
        while let present = reply?.pointee {
            if let host = present.host { services.insert(Service(host: String(cString: host), port: present.port)) }
            reply = present.next
        }
        let message = UnsafeRawBufferPointer(start: bytes, count: Int(max(0, count)))
        return (.services(services.sorted()), DNSAnswer.shortestTTL(in: message) ?? 0)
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
