import PhiBasics
import PhiPlatform
import PhiZeroMQ

/// Finds a socket of the detector in the order that all clients share: options, variables, the invitation, and this machine.
package struct DetectorSearch: Sendable {
    /// Returns the value of an environment variable.
    package typealias Variables = @Sendable (String) -> String?

    let socket: DetectorSocket
    let node: NodeIdentity?
    let variables: Variables
    let note: @Sendable (String) -> Void

    /// - Parameters:
    ///   - node: It chooses among several invitations for nodes.
    ///   - note: Learns why the search ends at this machine although it has joined a detector.
    package init(
        for socket: DetectorSocket, node: NodeIdentity? = nil, note: @escaping @Sendable (String) -> Void = { _ in },
        variables: @escaping Variables = environmentValue
    ) {
        self.socket = socket
        self.node = node
        self.variables = variables
        self.note = note
    }

    /// - Parameters:
    ///   - given: From the options for this socket.
    ///   - beside: From the options for the other socket of a subscriber.
    /// - Returns: At least one endpoint, without keys.
    package func endpoints(given: [Endpoint] = [], beside: Endpoint? = nil) throws(InvalidInvitation) -> [Endpoint] {
        guard given.isEmpty else { return given.map(completed) }
        if let derived = beside.flatMap(neighbour) { return [derived] }
        if case let named = endpoints(inVariableOf: socket), !named.isEmpty { return named.map(completed) }
        let other = beside ?? (socket == .heartbeats ? nil : endpoints(inVariableOf: otherSocket).first)
        // If the other socket is named, this one must not come from an invitation, which may be to another detector.
        if let other { return [neighbour(of: other) ?? DetectorAddress.local.endpoint(socket)] }
        let invited = try invitation {
            note("\($0), so the joined detector is not used; trying the detector on this machine")
        }
        return (invited?.addresses ?? [.local]).map { $0.endpoint(socket) }
    }

    /// The invitation whose keys an endpoint gets if no other key is named. Other detectors on this machine need none.
    package func invitation(for endpoint: Endpoint, isInsecure: Bool) throws(InvalidInvitation) -> Invitation? {
        if endpoint.isRemote, !isInsecure { return try invitation() }
        return (try? invitation()).flatMap {
            $0.addresses.contains { $0.endpoint(socket).address == endpoint.address } ? $0 : nil
        }
    }

    /// The first invitation that is meant for this socket.
    package func invitation(noting note: (String) -> Void = { _ in }) throws(InvalidInvitation) -> Invitation? {
        try invitations(noting: note).best(for: socket, node: node)
    }

    /// All invitations for this socket, from the first place that has one.
    package func invitations(noting note: (String) -> Void = { _ in }) throws(InvalidInvitation) -> [Invitation] {
        var obstacle: String?
        func choose(among invitations: [Invitation]) -> [Invitation]? {
            if let first = invitations.first { obstacle = "the invitation only allows this machine to \(first.rights)" }
            let fitting = invitations.filter { $0.sockets.contains(socket) }
            return fitting.isEmpty ? nil : fitting
        }
        if let text = variables(InvitationFile.variable)?.trimmedSetting, !text.isEmpty {
            guard text != "none" else { return [] }
            let isToken = text.contains(Invitation.prefix) && (!text.contains("/") || text.contains("phi join "))
            let named = try isToken ? [Invitation(parsing: text)] : InvitationFile(path: text.expandingHome).read()
            if let found = choose(among: named) { return found }
        } else {
            for file in InvitationFile.usual where file.exists {
                guard file.isReadable else {
                    obstacle =
                        obstacle
                        ?? "this user may not read \(file.path)\(file.adviceOnAccess), and has not run 'phi join'"
                    continue
                }
                if let found = choose(among: try file.read()) { return found }
            }
        }
        if let obstacle { note(obstacle) }
        return []
    }

    private var otherSocket: DetectorSocket { socket == .events ? .control : .events }

    func completed(_ endpoint: Endpoint) -> Endpoint {
        DetectorAddress(endpoint.address, of: socket)?.endpoint(socket) ?? endpoint
    }

    /// A detector on this machine may have moved only one of its sockets, so a whole local endpoint says nothing about the other.
    private func neighbour(of other: Endpoint) -> Endpoint? {
        guard other.host != "127.0.0.1", other.host != "localhost" else { return nil }
        return DetectorAddress(String(other.address.trimmingPrefix("tcp://")), of: otherSocket)?.endpoint(socket)
    }

    /// The variables also tell a detector what to bind, so they may have wildcards.
    private func endpoints(inVariableOf socket: DetectorSocket) -> [Endpoint] {
        let wildcards = [
            "tcp://*:": "tcp://127.0.0.1:", "tcp://0.0.0.0:": "tcp://127.0.0.1:", "tcp://[::]:": "tcp://[::1]:",
        ]
        var text = variables(socket.variable)?.trimmedSetting ?? ""
        // A detector also reads a list in YAML's brackets.
        if text.hasPrefix("["), text.contains("://") {
            text = text.dropFirst().dropLast().filter { !"'\"".contains($0) }
        }
        return wildcards.reduce(text) { $0.replacing($1.key, with: $1.value) }.addressesInList.flatMap { item in
            item.contains("://")
                ? [Endpoint(item)] : item.split { $0 == "," || $0.isWhitespace }.map { Endpoint(String($0)) }
        }
    }
}

extension CurvePublicKey {
    package init(textOrFile text: String) throws(InvalidKey) {
        let name = text.trimmedSetting.expandingHome
        let isFile = FileStatus(of: name) != nil || name.utf8.count != 40 || name.hasSuffix(".pub")
        self = try isFile ? CurvePublicKey(contentsOfFile: name) : CurvePublicKey(name)
    }
}
