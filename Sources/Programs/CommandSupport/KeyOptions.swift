import ArgumentParser
import PhiBasics
import PhiEventLoop
import PhiInvitations
import PhiPlatform
import PhiZeroMQ
import Synchronization

/// The options of every command that talks to a detector or a relay.
package struct KeyOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "File with this program's secret CURVE key, from 'phi keygen' (default: PHI_KEY, or the key of PHI_INVITATION or 'phi join').",
            valueName: "file"))
    var key: String?
    @OptionGroup var servers: ServerKeyOption
    @Flag(help: "Use addresses beyond this machine without keys. The variable PHI_INSECURE=true does the same.")
    var insecure = false

    package init() {}

    package var keyFile: String? { (key ?? environmentValue("PHI_KEY")).flatMap(Parsing.optionalPath) }
    package var isInsecure: Bool { Self.isInsecure(flag: insecure) }
    package static func isInsecure(flag: Bool) -> Bool { flag || environmentValue("PHI_INSECURE")?.asFlag == true }

    /// The endpoints of a socket of the detector, with their keys. See `DetectorSearch`.
    package func endpoints(
        of socket: DetectorSocket, given: [Endpoint], beside: Endpoint? = nil, node: NodeIdentity? = nil
    ) throws -> [Endpoint] {
        let search = DetectorSearch(for: socket, node: node, note: Self.noteOnce)
        let found = try secured(search.endpoints(given: given, beside: beside), by: search)
        guard socket != .heartbeats, given.isEmpty, found.count > 1,
            let best = Self.answeringDetector?.endpoint(socket).address
        else { return found }
        return found.filter { $0.address == best } + found.filter { $0.address != best }
    }

    /// The first detector of an invitation to a cluster that is up. Most commands ask only one.
    private static let answeringDetector: DetectorAddress? = {
        guard let invitation = try? DetectorSearch(for: .control).invitation(), !invitation.others.isEmpty else {
            return nil
        }
        return invitation.addresses.first {
            TrialHandshake(as: .dealer, with: $0.endpoint(.control).with(invitation.security), within: .seconds(1))
                == .succeeded
        }
    }()

    /// The same for a command that sends heartbeats, and may bind as well.
    package func secured(connect: [Endpoint], bind: [Endpoint], node: NodeIdentity? = nil) throws -> (
        connect: [Endpoint], bind: [Endpoint]
    ) {
        guard !bind.isEmpty else { return (try endpoints(of: .heartbeats, given: connect, node: node), []) }
        let connect = connect.isEmpty ? [] : try DetectorSearch(for: .heartbeats).endpoints(given: connect)
        let all = try secured(connect + bind, by: DetectorSearch(for: .heartbeats, node: node))
        return (Array(all[..<connect.count]), Array(all[connect.count...]))
    }

    private func secured(_ endpoints: [Endpoint], by search: DetectorSearch) throws -> [Endpoint] {
        if keyFile != nil || !servers.serverKey.isEmpty {
            return try servers.secured(
                endpoints, key: keyFile.map(CurveSecretKey.init(contentsOfFile:)), isInsecure: isInsecure)
        }
        return try endpoints.map { endpoint in
            let invitation = try search.invitation(for: endpoint, isInsecure: isInsecure)
            return try invitation.map { endpoint.with($0.security) }
                ?? servers.secured([endpoint], key: nil, isInsecure: isInsecure)[0]
        }
    }

    private static let hasNoted = Atomic(false)
    @Sendable private static func noteOnce(_ sentence: String) {
        if !hasNoted.exchange(true, ordering: .relaxed) { Console.note("phi: \(sentence)") }
    }
}

package struct ServerKeyOption: ParsableArguments {
    @Option(
        parsing: .unconditionalSingleValue,  // a key may begin with a hyphen
        help: ArgumentHelp(
            "Public key of the other side, or its file: one for all endpoints, or one for each in order (default: PHI_SERVER_KEY).",
            valueName: "file"))
    var serverKey: [String] = []

    package init() {}

    package func secured(_ endpoints: [Endpoint], key: CurveSecretKey?, isInsecure: Bool) throws -> [Endpoint] {
        if let list = endpoints.first(where: {
            $0.address.addressesInList.count > 1 || $0.address.hasPrefix("tcp:") && $0.address.contains(",")
        }) {
            throw ValidationError(
                "\"\(list.address)\" is not one endpoint: name each with its transport, in an option of its own")
        }
        let names = serverKey.isEmpty ? environmentValue("PHI_SERVER_KEY").map { [$0] } ?? [] : serverKey
        guard let key else {
            guard serverKey.isEmpty else {
                throw ValidationError("--server-key needs --key: make one with 'phi keygen NAME'")
            }
            try endpoints.requireLocal(unless: isInsecure)
            return endpoints.map { $0.with(isInsecure ? .insecure : .localOnly) }
        }
        guard names.count == 1 || names.count == endpoints.count else {
            throw ValidationError(
                names.isEmpty
                    ? "--key needs --server-key: name the public key of the other side, such as detector.pub"
                    : "found \(names.count) server keys for \(counted(endpoints.count, "endpoint")): give one for all, or one for each"
            )
        }
        let servers = try names.map(CurvePublicKey.init(textOrFile:))
        return endpoints.enumerated().map { $1.with(.keys(key, server: servers[$0 % servers.count])) }
    }
}

extension [Endpoint] {
    package func requireLocal(unless isAllowed: Bool) throws {
        if !isAllowed, let remote = first(where: \.isRemote) {
            throw ValidationError(remote.missingKeysSentence + "; 'phi join' gives this machine keys")
        }
    }

    /// Reports endpoints that are insecure, and then, once a minute until the program ends, those whose keys do not fit.
    /// - Parameters:
    ///   - kind: Of the socket that connects to them.
    ///   - isWorking: Whether that socket has a connection. If it has, no further ones are made.
    package func reportSecurityProblems(
        as kind: Socket.Kind, unless isWorking: @escaping @Sendable () -> Bool = { false },
        to report: @escaping @Sendable (String) -> Void = Console.note
    ) throws {
        for endpoint in self {
            if endpoint.security == .insecure, endpoint.isRemote {
                report("running with --insecure: messages to and from \(endpoint) can be read and forged")
            }
            _ = try SocketThread(name: "phi-trial") { [count] in
                usleep(1_500_000)
                // Among several endpoints, one may fail while another works.
                var isCovered = count == 1
                var pause: UInt32 = 1  // s
                while true {
                    let trial = isCovered && isWorking() ? .unknown : TrialHandshake(as: kind, with: endpoint)
                    if case .failed(let failure) = trial { report("\(failure); still trying") }
                    isCovered = isCovered || trial == .succeeded
                    pause = trial == .unknown ? Swift.min(60, 2 * pause) : 60
                    sleep(pause)
                }
            }
        }
    }
}
