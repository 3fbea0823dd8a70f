import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiPlatformFoundation

// The keys and values of shared records. A key is deleted when its pause ends, its tuning is unset, its invitation is revoked, or its job
// is forgotten. The key of a forgotten node is deleted after 30 days. The key of a secret stays, and a removal leaves its line empty.
// No line contains a secret itself.

extension SharedRecord.Name {
    /// Below the prefix of the cluster.
    var key: String {
        switch self {
        case .pause(let id): "pauses/\(id)"
        case .tuning(let level, .everyone): "tuning/\(level)"
        case .tuning(let level, .group(let group)): "tuning/\(level)/\(group)"
        case .tuning(let level, .node(let node)): "tuning/\(level)/\(node)"
        case .invitation(let fingerprint): "invitations/\(fingerprint)"
        case .secret(let id): "secrets/\(id)"
        case .job(let node): "jobs/\(node)"
        case .forgotten(let node): "forgotten/\(node)"
        }
    }

    init?(parts: [String]) {
        let node =
            parts.count > 2 ? try? NodeIdentity(group: parts[parts.count - 2], name: parts[parts.count - 1]) : nil
        let name: Self? =
            switch (parts.first, parts.count) {
            case ("pauses", 2): Int64(parts[1]).map(Self.pause)
            case ("tuning", 2): .tuning(level: parts[1], .everyone)
            case ("tuning", 3): node.map { _ in .tuning(level: parts[1], .group(parts[2])) }
            case ("tuning", 4): node.map { .tuning(level: parts[1], .node($0)) }
            case ("invitations", 2): .invitation(fingerprint: parts[1])
            case ("secrets", 3): .secret(id: "\(parts[1])/\(parts[2])")
            case ("jobs", 3): node.map(Self.job)
            case ("forgotten", 3): node.map(Self.forgotten)
            default: nil
            }
        guard let name else { return nil }
        self = name
    }
}

extension SharedRecord {
    /// Each kind has only some of the fields.
    private struct Value: Codable {
        var until, at: Int64?
        var request, policy, line: String?
        var labels: [String: String]?
        var layout: UInt32?
        var job: String?
    }

    var json: [UInt8] {
        let value =
            switch self {
            case .pause(_, let until, let request):
                Value(until: until, request: String(decoding: request, as: UTF8.self))
            case .tuning(_, _, let policy): Value(policy: policy.description)
            case .job(let node, let job):
                Value(labels: node.labels, layout: SharedJob.layout, job: Data(job.bytes).base64EncodedString())
            case .invitation(_, let line), .secret(_, let line): Value(line: line)
            case .forgotten(_, let time): Value(at: time)
            }
        return (try? WireJSON.encode(value)) ?? []
    }

    /// Nil if this version cannot read the value.
    init?(_ name: Name, json: [UInt8]) {
        guard let value = try? WireJSON.decode(Value.self, from: json) else { return nil }
        switch name {
        case .pause(let id):
            guard let until = value.until, let request = value.request else { return nil }
            self = .pause(id: id, until: until, request: Array(request.utf8))
        case .tuning(let level, let scope):
            guard let policy = try? Policy(parsing: value.policy ?? "") else { return nil }
            self = .tuning(level: level, scope, policy)
        case .job(let identity):
            guard let node = try? NodeAnnouncement(identity: identity, labels: value.labels ?? [:]),
                let bytes = Data(base64Encoded: value.job ?? ""),
                let job = SharedJob(bytes: Array(bytes), layout: value.layout ?? 0)
            else { return nil }
            self = .job(node, job)
        case .invitation(let fingerprint): self = .invitation(fingerprint: fingerprint, line: value.line ?? "")
        case .secret(let id): self = .secret(id: id, line: value.line ?? "")
        case .forgotten(let node): self = .forgotten(node, at: value.at ?? 0)
        }
    }
}
