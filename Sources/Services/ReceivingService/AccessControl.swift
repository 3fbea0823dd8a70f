import Logging
import PhiAccrual
import PhiEventLoop
import PhiEvents
import PhiInvitations
import PhiRoles
import PhiZeroMQ
import Synchronization

/// The keys of a service and the rules in force, for all its threads. It follows the role files on a thread of its own.
package final class AccessControl: Sendable {
    package let settings: SecuritySettings
    /// Nil if the sockets use no keys.
    package let key: CurveSecretKey?
    package let audit: AuditTrail
    package let problems = ProblemBoard()
    package let senders: KnownSenders
    package let addresses = OwnAddresses()
    package let hasWarnedOfProxy = Atomic(false)
    /// That of the key with which invited machines are met.
    package let listenFingerprint: String?
    let keyFingerprint: String?
    let serverFingerprints: Set<String>
    private let listenKey: CurveSecretKey?
    private let previousKey: CurveSecretKey?
    /// Locked while files are read, so no thread that serves peers waits for it.
    private let folder: Mutex<RoleSources?>
    private let current = Mutex((rules: AccessRules(), problems: [String]()))
    private let changes = Atomic(0)
    private let revocations = Atomic(0)

    /// How often the files are looked at. A change applies at the second look.
    private static let interval: Duration = .milliseconds(150)

    /// For a service without keys, on this machine only.
    package static var localOnly: AccessControl {
        AccessControl(SecuritySettings(), keys: (nil, nil, nil), nil, Logger(label: "phi.access"))
    }

    /// Reads the keys and the role files.
    /// - Throws: `InvalidKey` or `InvalidSecurity`.
    package convenience init(_ settings: SecuritySettings, logger: Logger) throws {
        if let mistake = settings.mistake { throw InvalidSecurity(mistake) }
        let read = CurveSecretKey.init(contentsOfFile:)
        let (keys, folder) = try (
            (settings.key.map(read), settings.previousKey.map(read), settings.listenKey.map(read)),
            RoleSources(settings)
        )
        // A start without `listen` only shuts out the invited machines, which is a problem of its own.
        if settings.key == nil, let folder,
            folder.files.contains(where: { !$0.hasHashes && !$1.lines.allSatisfy(\.isInvited) })
        {
            throw InvalidSecurity(
                "the role files in \(settings.roles?.escapingControls ?? "") list keys, but this service has none: add --key or security.key"
            )
        }
        self.init(settings, keys: keys, folder, logger)
        if settings.isInsecure {
            audit.record(
                AccessNotice(
                    .insecure,
                    key == nil || settings.isKeyOnlyForListen
                        ? "Running with --insecure: every peer that reaches a port can read, forge heartbeats, and change policies."
                        : "Running with --insecure: HTTP needs no token."))
        }
        if listenFingerprint != keyFingerprint, let file = settings.listenKey {
            logger.warning(
                "listen keeps the key in \(file), because the machines that have joined expect it")
        }
        guard let folder else { return }
        current.withLock { $0.rules.apply(folder.files, revoked: folder.revoked, at: Self.now) }
        let loop = EventLoop(until: try WakeUp())
        _ = try SocketThread(name: "phi-roles", owning: loop) { [weak self] loop in
            var loop = loop
            while self?.update(readingAll: false) != nil { try? loop.wait(until: MonotonicClock.now + Self.interval) }
        }
    }

    private init(
        _ settings: SecuritySettings, keys: (CurveSecretKey?, CurveSecretKey?, CurveSecretKey?), _ folder: RoleSources?,
        _ logger: Logger
    ) {
        (self.settings, key, previousKey, audit) = (settings, keys.0, keys.1, AuditTrail(logger: logger))
        self.folder = Mutex(folder)
        listenKey = keys.2 ?? keys.0
        listenFingerprint = listenKey?.publicKey.fingerprint
        keyFingerprint = keys.0?.publicKey.fingerprint
        serverFingerprints = Set([keys.0, keys.1, keys.2].compactMap { $0?.publicKey.fingerprint })
        senders = KnownSenders(inState: settings.state, logger: logger)
    }

    package var rules: AccessRules { current.withLock { $0.rules } }
    /// Rises after `rules` has changed.
    package var version: Int { changes.load(ordering: .acquiring) }
    /// Rises after a key has lost a topic, and before `audit` has the notice of it.
    package var revokedWatchers: Int { revocations.load(ordering: .acquiring) }

    /// Whether loopback is no credential. The key that `listen` makes does not count: it admits no one before the first invitation.
    package var checksLocalUsers: Bool {
        guard !settings.isInsecure else { return false }
        if key != nil && !settings.isKeyOnlyForListen || settings.hasFormerKeys { return true }
        // A role file that cannot be read may list keys.
        return current.withLock { $0.rules.hasCredentials || !$0.problems.isEmpty }
    }
    package var localUsers: LocalUsers { problems.localUsers }

    /// Who may connect to the port for events or requests, at an endpoint without keys. Nil if the service can never check that.
    package func ruleForLocalUsers(at port: ServicePort) -> ListenerGate.Rule? {
        guard settings.mayCheckLocalUsers else { return nil }
        return { [self] connection in
            guard checksLocalUsers else { return true }
            let user = localUsers.owners.owner(ofPeerOf: connection)
            if localUsers.trusts(user) { return true }
            // A check of the port has closed its socket by now, and is no refusal.
            guard let user else { return false }
            let remedy = settings.listen == nil ? "see 'phi keygen --help'" : "make one with 'phi invite'"
            audit.refuse(
                .handshake, by: nil, at: "user \(user.id)",
                "Refused a connection at the port for \(port.rawValue), because \(localUsers.demand("key", of: user, remedy: remedy))."
            )
            return false
        }
    }

    package var status: SecurityStatus {
        var status = SecurityStatus()
        (status.key, status.insecure) = (key?.publicKey.fingerprint, settings.isInsecure)
        (status.refused, status.problems) = (audit.refusals, current.withLock { $0.problems })
        status.refusing = audit.isRefusing
        return status
    }

    /// The endpoints with the security of this service. It is the server of CURVE, whether it binds or connects.
    package func secured(_ endpoints: [Endpoint], as port: ServicePort) -> [Endpoint] {
        endpoints.map { endpoint in
            var key = settings.previousEndpoints.contains(endpoint) ? previousKey : key
            if settings.isKeyOnlyForListen { key = nil }
            if DetectorSocket.allCases.flatMap(listening).contains(endpoint) { key = listenKey }
            var secured = endpoint.with(key.map { .server($0, domain: port.rawValue) } ?? withoutKeys)
            secured.fileMode = settings.ipcMode
            return secured
        }
    }
    /// The endpoint of `listen`, if there is one. Bind it last: after a key, libzmq asks the ZAP handler about peers without one too.
    package func listening(_ socket: DetectorSocket) -> [Endpoint] {
        settings.listen.map { [$0.listener(socket)] } ?? []
    }
    package var withoutKeys: Endpoint.Security { settings.isInsecure ? .insecure : .localOnly }

    /// Who sent a message, with the rights of this instant; nil if it came through an endpoint without keys.
    package func sender(of message: borrowing Message) -> AccessRules.Holder? {
        guard key != nil else { return nil }
        guard let peer = Peer(of: message) else { return settings.isKeyOnlyForListen ? nil : .nobody }
        return rules[peer.key] ?? .nobody
    }

    /// Lets the other detectors of a cluster send to `listen`.
    package func admitOtherDetectors() {
        guard settings.listen != nil else { return }
        folder.withLock { folder in
            var rules = rules
            rules.clusterKey = listenKey?.publicKey.bytes
            rules.apply(folder?.files ?? [:], revoked: folder?.revoked ?? [], at: Self.now)
            current.withLock { $0.rules = rules }
            changes.add(1, ordering: .releasing)
        }
    }

    /// Where this detector can send to another one of its cluster that has this `listen`.
    package func endpoint(_ socket: DetectorSocket, ofDetectorAt address: String) -> Endpoint? {
        guard settings.listen != nil, let listenKey else { return nil }
        return DetectorAddress(address)?.endpoint(socket).with(.keys(listenKey, server: listenKey.publicKey))
    }

    /// Reads the role files now.
    package func reload() {
        problems.removeRefusals()
        update(readingAll: true)
    }

    static var now: Timestamp { Timestamp(unixNanoseconds: WallClock.now) }

    private func update(readingAll: Bool) {
        folder.withLock { folder in
            let (old, now) = (current.withLock { $0 }, Self.now)
            var new = old
            if readingAll || folder?.hasSettledChange() == true {
                new.problems = folder?.read() ?? []
            } else if old.rules.validity.contains(now.unixNanoseconds) {
                return
            }
            new.rules.apply(folder?.files ?? [:], revoked: folder?.revoked ?? [], at: now)
            let wasOpen = !checksLocalUsers
            current.withLock { $0 = new }
            if wasOpen, checksLocalUsers { ListenerGate.applyRulesAgain() }
            changes.add(1, ordering: .releasing)
            if new.rules.hidesTopics(after: old.rules) { revocations.add(1, ordering: .releasing) }
            for problem in new.problems where readingAll || !old.problems.contains(problem) {
                audit.record(
                    AccessNotice(.rolesInvalid, "A role file is invalid, and its old rules stay in effect: \(problem).")
                )
            }
            report(new.rules.changes(after: old.rules))
        }
    }

    private func report(_ changes: [String]) {
        guard !changes.isEmpty else { return }
        let listed = changes.prefix(20) + (changes.count > 20 ? [counted(changes.count - 20, "more change")] : [])
        audit.record(AccessNotice(.rolesChanged, "Roles changed: \(listed.joined(separator: "; "))."))
    }
}
