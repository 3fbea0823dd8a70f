/// Which address of a host to try first.
///
/// A probe tries one address after the other until one accepts the connection, as the dialer of kubelet does. But an address that stays
/// silent uses up the time of a probe, so the next probe begins with the next one.
struct AddressChoice: Hashable, Sendable {
    /// The last one that answered, with whatever result.
    private var proven: String?
    /// The last one that was asked since that answer, and the number of those requests. They may still be waiting.
    private var silent: String?
    private var unanswered = 0

    /// All addresses, in the order in which to try them.
    func order(_ addresses: [String]) -> [String] {
        guard addresses.count > 1 else { return addresses }
        // One late answer must not send further probes to addresses that never worked.
        let first =
            proven.flatMap { unanswered < 2 ? addresses.firstIndex(of: $0) : nil }
            ?? silent.flatMap(addresses.firstIndex).map { $0 + 1 } ?? 0
        return Array(addresses[first...] + addresses[..<first])
    }

    mutating func asked(at address: String) {
        silent = address
        unanswered += 1
    }

    mutating func answered(at address: String) {
        proven = address
        silent = nil
        unanswered = 0
    }
}
