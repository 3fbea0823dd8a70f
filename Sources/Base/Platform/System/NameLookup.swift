import Synchronization

/// A question for the addresses of a host, which a thread of its own puts to the system's resolver.
///
/// `getaddrinfo` blocks for as long as name servers are silent, and cannot be cancelled. Nothing waits for the thread.
package final class NameLookup: Sendable {
    package enum Answer: Hashable, Sendable {
        /// Numeric, those of IPv4 first. Empty if the name does not exist.
        case addresses([String])
        /// The resolver could not find out.
        case unavailable
    }
    private let result: Mutex<Answer?>

    /// Open questions of this process by name. All who ask for a name meanwhile share one thread.
    private static let open = Mutex<[String: NameLookup]>([:])
    /// Other agents of a cluster choose names, and must not be able to start threads without limit.
    private static let maxThreads = 256
    private static let maxAddresses = 64

    /// - Parameter answer: Nil for one that `finish(with:)` gives later.
    package init(answer: Answer? = nil) { result = Mutex(answer) }

    /// Nil while the question is open.
    package var answer: Answer? { result.withLock { $0 } }
    package func finish(with answer: Answer) { result.withLock { $0 = answer } }

    /// Returns at once. `localhost` means the loopback addresses, whatever the resolver would say (RFC 6761, section 6.3).
    package static func start(_ name: String) -> NameLookup {
        if name.lowercased() == "localhost" { return NameLookup(answer: .addresses(["127.0.0.1", "::1"])) }
        return open.withLock { lookups in
            if let lookup = lookups[name] { return lookup }
            guard lookups.count < maxThreads else { return NameLookup(answer: .unavailable) }
            let lookup = NameLookup()
            let (thread, _) = SystemThread.start(name: "phi-lookup") {
                let answer = resolve(name)
                open.withLock { $0[name] = nil }
                lookup.finish(with: answer)
            }
            guard let thread else { return NameLookup(answer: .unavailable) }
            thread.detach()
            lookups[name] = lookup
            return lookup
        }
    }

    private static func resolve(_ name: String) -> Answer {
        // Without AI_ADDRCONFIG, which hides loopback addresses. An address without a route fails at once.
        var hints = addrinfo()
        hints.ai_protocol = Int32(IPPROTO_TCP)
        var first: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(name, nil, &hints, &first)
        guard code == 0, let first else { return code == EAI_NONAME ? .addresses([]) : .unavailable }
        defer { freeaddrinfo(first) }
        var addresses: [String] = []
        for entry in sequence(first: first, next: { $0.pointee.ai_next }).prefix(maxAddresses) {
            var text = [CChar](repeating: 0, count: 128)
            let (address, size) = (entry.pointee.ai_addr, entry.pointee.ai_addrlen)
            // Unlike `inet_ntop`, it keeps the zone of a link-local address.
            guard getnameinfo(address, size, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 else {
                continue
            }
            let numeric = String(decoding: text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
            if !addresses.contains(numeric) { addresses.append(numeric) }
        }
        return .addresses(addresses.filter { !$0.contains(":") } + addresses.filter { $0.contains(":") })
    }
}
