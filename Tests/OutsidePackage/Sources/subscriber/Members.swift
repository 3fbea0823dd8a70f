import PhiClient

/// The example of the manual, which must compile outside the package.
func followWorkers(into addresses: inout [Member: String]) async throws {
    for try await change in PhiMembers(group: "workers") {
        switch change {
        case .joined(let member), .updated(let member): addresses[member] = member.labels["address"]
        case .lost(let member, _): addresses[member] = nil
        case .stale(let reason): print(reason)
        case .live: break
        }
    }
}
