import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// Where a detector publishes events, and where it answers requests.
package typealias FeedEndpoints = (events: Endpoint, control: Endpoint)

/// Writes a line to standard error, for a library that has no other log.
package func printWarning(_ text: String) { _ = writeAll(Array("phi: \(text)\n".utf8), to: STDERR_FILENO) }

extension DetectorSearch {
    /// Where a library connects to, with the keys. An invalid invitation or key causes a note, because it must not stop a server.
    package func connections(given: [Endpoint] = [], beside: Endpoint? = nil) -> [Endpoint] {
        do {
            guard given.isEmpty else { return try given.map(withMissingKeys) }
            return try endpoints(beside: beside).map(secured)
        } catch {
            let fallback = (try? endpoints(given: given, beside: beside)) ?? [DetectorAddress.local.endpoint(socket)]
            note("\(error); trying \(fallback[0]) without keys")
            return fallback
        }
    }

    /// The detectors to which a subscriber may turn. There is at least one.
    package static func feeds(
        events: Endpoint?, control: Endpoint?, variables: @escaping Variables = environmentValue
    ) -> [FeedEndpoints] {
        let ofEvents = DetectorSearch(for: .events, note: printWarning, variables: variables)
        let ofControl = DetectorSearch(for: .control, variables: variables)
        let allEvents = ofEvents.connections(given: events.map { [$0] } ?? [], beside: control)
        let allControls = ofControl.connections(given: control.map { [$0] } ?? [], beside: events)
        // An endpoint of another transport leads to the same detector.
        let tcpEvents = allEvents.filter { $0.host != nil }
        let tcpControls = allControls.filter { $0.host != nil }
        if tcpEvents.count == tcpControls.count, tcpEvents.count > 1 {
            return zip(tcpEvents, tcpControls).map { (events: $0, control: $1) }
        }
        // A detector has the same keys on both sockets.
        var feed = (events: allEvents[0], control: allControls[0])
        if control == nil, let events, events.security != .localOnly { feed.control.security = events.security }
        if events == nil, let control, control.security != .localOnly { feed.events.security = control.security }
        return [feed]
    }

    /// Why the detector will refuse the node, as far as the machine's invitations show that.
    package func refusal(at detector: Endpoint) -> String? {
        guard let node, detector.security.hasKeys, let all = try? invitations() else { return nil }
        guard let used = all.first(where: { $0.security == detector.security }), !used.covers(node) else { return nil }
        let rights = all.map(\.rights).joined(separator: ", and to ")
        return "the detector refuses \(node): the invitation only allows this machine to \(rights); "
            + "make one with more patterns, and join again"
    }

    /// An endpoint that a program names gets the machine's keys only if it cannot work without them.
    private func withMissingKeys(_ given: Endpoint) throws -> Endpoint {
        guard given.security == .localOnly else { return given }
        let endpoint = completed(given)
        guard try endpoint.isRemote || invitation(for: endpoint, isInsecure: false) != nil else { return endpoint }
        return try secured(endpoint)
    }

    fileprivate func secured(_ endpoint: Endpoint) throws -> Endpoint {
        if let file = variables("PHI_KEY")?.trimmedSetting, !file.isEmpty, file.asFlag != false {
            guard let server = variables("PHI_SERVER_KEY") else {
                throw InvalidInvitation("PHI_KEY needs PHI_SERVER_KEY")
            }
            let key = try CurveSecretKey(contentsOfFile: file.expandingHome)
            return endpoint.with(.keys(key, server: try CurvePublicKey(textOrFile: server)))
        }
        let isInsecure = variables("PHI_INSECURE")?.asFlag == true
        if let invited = try invitation(for: endpoint, isInsecure: isInsecure) {
            return endpoint.with(invited.security)
        }
        return endpoint.with(isInsecure ? .insecure : .localOnly)
    }
}

extension Endpoint {
    /// Finds the detector as the command `phi` does: by the variables, by the file of `phi join`, or on this machine.
    ///
    /// The variables are `PHI_HEARTBEATS`, `PHI_EVENTS`, `PHI_CONTROL`, `PHI_KEY`, `PHI_SERVER_KEY`, `PHI_INSECURE`, and
    /// `PHI_INVITATION`. If there are several endpoints, this is the first.
    ///
    /// - Throws: `InvalidInvitation` or `InvalidKey`.
    public static func ofDetector(_ socket: DetectorSocket) throws -> Endpoint { try ofAllDetectors(socket)[0] }

    /// The same for all detectors of a cluster. A node must send its heartbeats to each of them.
    public static func ofAllDetectors(_ socket: DetectorSocket) throws -> [Endpoint] { try found(socket, node: nil) }

    /// Where this node sends its heartbeats. If the machine has joined several times, it takes the invitation that covers the node.
    public static func ofAllDetectors(group: String, node: String) throws -> [Endpoint] {
        try found(.heartbeats, node: NodeIdentity(group: group, name: node))
    }

    private static func found(_ socket: DetectorSocket, node: NodeIdentity?) throws -> [Endpoint] {
        let search = DetectorSearch(for: socket, node: node, note: printWarning)
        return try search.endpoints().map(search.secured)
    }
}
