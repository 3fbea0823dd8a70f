import PhiAccrual
import PhiDetectorService
import PhiEvents
import PhiPlainText

/// Reads a URL below `/heartbeat`. `docs/reference/http.md` describes it.
///
/// Any mistake refuses the whole call. Unlike a job's run, a heartbeat is repeated within seconds, so nothing is lost.
enum HeartbeatURL {
    private static let root = "/heartbeat"
    private static let reports: [String: Heartbeat.Report] = [
        "": .alive, "leave": .leaving, "stop": .leaving, "fail": .failed,
    ]
    private static let maxLifeBytes = 128

    static func matches(_ target: String?) -> Bool {
        guard let target, target.utf8.starts(with: root.utf8) else { return false }
        let next = target.utf8.dropFirst(root.utf8.count).first
        return next == nil || next == UInt8(ascii: "/") || next == UInt8(ascii: "?")
    }

    /// - Parameter body: The reason of a failure.
    static func call(to target: String, body: [UInt8]) throws -> HeartbeatCall {
        let (path, query) = try split(target)
        var segments = path.split(separator: "/", omittingEmptySubsequences: false).dropFirst(2)
        if path.hasSuffix("/") { segments = segments.dropLast() }
        let node = try NodeIdentity(takenFrom: &segments, example: "\(root)/shop/web-1")
        let suffix = segments.joined(separator: "/")
        guard let report = reports[suffix] else {
            throw ControlError(
                .malformed,
                "invalid suffix \"/\(suffix.escapingControls)\": after \(root)/GROUP/NODE, write nothing, /stop, /leave, or /fail"
            )
        }

        var parameters = try Parameters(of: query)
        let interval = try parameters.text("every").map { try JobOptions.time($0, "every") }
        var labels: [String: String] = [:]
        for label in parameters.all("label") { try labels.add(label: label) }
        let life = try parameters.text("life")
        try parameters.finish()
        guard life.map({ (1...maxLifeBytes).contains($0.utf8.count) }) ?? true else {
            throw ControlError(
                .malformed, "invalid life: write 1 to \(maxLifeBytes) bytes that differ at each start, such as a UUID")
        }

        var call = HeartbeatCall(
            report, of: try NodeAnnouncement(identity: node, labels: labels), interval: interval?.nanoseconds ?? 0,
            life: life)
        if suffix == "stop" { call.reason = .stop(of: node) }
        if report == .failed {
            let text = String(fileBytes: body, keepingLineEnds: true)
            call.reason = FailureReason.summary(nil, output: text).map { FailureReason($0, of: node) }
        }
        return call
    }

    /// Scripts append a suffix or a query to a whole URL, as in `?life=7/leave`. That must not pass for a heartbeat of another life.
    private static func split(_ target: String) throws(ControlError) -> (path: String, query: String) {
        let path = String(target.prefix { $0 != "?" })
        let query = String(target.drop { $0 != "?" })
        guard !query.dropFirst().contains("?") else {
            throw ControlError(
                .malformed, "the URL has a second question mark: join parameters with &, or write it as %3F")
        }
        guard let suffix = ["/leave", "/stop", "/fail"].first(where: query.hasSuffix) else { return (path, query) }
        guard query.dropFirst().split(separator: "&").last?.hasPrefix("label=") == false else {
            throw ControlError(
                .malformed, "the last label ends like a suffix: put every=… last, or write its slash as %2F")
        }
        return (path + suffix, String(query.dropLast(suffix.count)))
    }
}
