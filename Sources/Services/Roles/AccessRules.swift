import PhiAccrual
import PhiEvents

/// Who may do what at one time. A value that is given role files and the time.
package struct AccessRules: Sendable {
    /// The holder of a key or a token.
    package struct Holder: Hashable, Sendable {
        package var name: String
        package var rights = Rights()
        /// Why one of its lines does not apply at this time; nil if all do.
        package var lapse: String?
        package var fingerprint = ""
        /// When the first of its lines expires, in Unix nanoseconds.
        package var expiry = Int64.max

        package var isInvited: Bool { name.hasPrefix("\(InvitedKeys.marker) ") }

        /// Stands for the other detectors of a cluster, which have the key of this one, and may pass pings on and ask for its status.
        package static let cluster = {
            var holder = Holder(name: "cluster")
            holder.rights.nodes = (try? [NodePattern("*")]) ?? []
            holder.rights.requests = [.read]
            return holder
        }()

        /// Stands for the sender of a message that has no key.
        package static let nobody = Holder(name: "none")
        /// Stands for a subscriber at an endpoint that needs no key.
        package static let local = {
            var holder = Holder(name: "none")
            holder.rights.topics = [FeedTopic.prefix]
            return holder
        }()
    }
    /// By the number of the key. A removed key keeps its number and has no rights, so no number ever stands for two keys.
    package private(set) var holders: [Holder] = []
    private var numbers: [[UInt8]: Int] = [:]
    private var tokens: [(hash: [UInt8], value: Holder)] = []
    /// By the hash of the secret. The time of a look-up can reveal only a part of a hash.
    private var pings: [[UInt8]: Holder] = [:]
    /// The time in which no line starts or expires, in Unix nanoseconds.
    package private(set) var validity = Int64.min..<Int64.max

    /// The holders of the keys, tokens, and secrets that have a line.
    private var listed: [String: Holder] = [:]
    package private(set) var revoked: Set<String> = []

    /// The holders that will expire, the earliest first, and when the warning of that begins.
    private var expiries: [(holder: Holder, warnsFrom: Int64)] = []

    /// The key of `Holder.cluster`, from the next `apply` on.
    package var clusterKey: [UInt8]?
    private static let timeToWarn: Int64 = 7 * 86_400_000_000_000  // ns

    package init() {}

    /// The keys and tokens that expire soon.
    package func expiring(at now: Timestamp) -> [Holder] {
        expiries.filter { $0.warnsFrom <= now.unixNanoseconds }.map(\.holder)
    }

    /// Why this key, token, or secret may not send for a node, as a clause; nil if it may.
    package func objection(to fingerprint: String, named name: String, sendingFor node: NodeIdentity) -> String? {
        if revoked.contains(fingerprint) { return "its key \(name) was revoked" }
        guard let holder = listed[fingerprint] else { return "no role file lists its key \(name)" }
        let target = holder.rights.pinged
        if holder.rights.mayPublish(for: node) || target?.group == node.group && target?.node ?? node.name == node.name
        {
            return nil
        }
        return holder.lapse.map { "its key \(name) does not apply now (\($0))" }
            ?? "its key \(name) is not allowed to send for it"
    }

    /// The holder, if its line has expired or has not started.
    package func lapsed(_ fingerprint: String) -> Holder? { listed[fingerprint].flatMap { $0.lapse == nil ? nil : $0 } }

    package func knows(_ fingerprint: String) -> Bool { listed[fingerprint] != nil || revoked.contains(fingerprint) }

    package func isRevoked(_ token: BearerToken) -> Bool { !revoked.isEmpty && revoked.contains(token.fingerprint) }

    /// Whether any key, token, or secret was given out. One that has expired or was revoked counts too.
    package var hasCredentials: Bool { !listed.isEmpty || !revoked.isEmpty }
    package var hasTokens: Bool { !tokens.isEmpty }
    package func number(of key: [UInt8]) -> Int? { numbers[key] }
    package subscript(number: Int?) -> Holder? { number.flatMap { holders.indices.contains($0) ? holders[$0] : nil } }
    package subscript(token: BearerToken) -> Holder? { token.find(in: tokens) }
    package subscript(pingSecret secret: String) -> Holder? { pings[BearerToken(secret).hash] }

    /// Replaces all rights with those of these files.
    package mutating func apply(_ files: [Role: RoleFile], revoked: Set<String> = [], at now: Timestamp) {
        (holders, tokens, pings, validity) = (
            holders.map { Holder(name: $0.name, fingerprint: $0.fingerprint) }, [], [:], Int64.min..<Int64.max
        )
        self.revoked = revoked
        listed = [:]
        for role in Role.allCases {
            for line in files[role]?.lines ?? [] {
                for change in [line.validity.lowerBound, line.validity.upperBound] {
                    validity = validity.clamped(
                        to: change > now.unixNanoseconds ? Int64.min..<change : change..<Int64.max)
                }
                var holder = Holder(name: line.name, lapse: line.lapse(in: role, at: now))
                holder.fingerprint = fingerprint(of: line.credential)
                if revoked.contains(holder.fingerprint) { continue }
                if holder.lapse == nil {
                    holder.rights = line.rights
                    holder.expiry = line.validity.upperBound
                }
                switch role {
                case .tokens: tokens.append((line.credential, holder))
                case .pings: pings[line.credential] = holder
                case .publishers, .watchers, .operators, .peers: add(holder, line.credential)
                }
                listed[holder.fingerprint] = self[numbers[line.credential]] ?? holder
            }
        }
        if let clusterKey { add(.cluster, clusterKey) }
        planWarnings(at: now.unixNanoseconds)
    }

    /// A short invitation for a reader is meant to end, so its warning takes at most a quarter of the time for which it is known.
    private mutating func planWarnings(at now: Int64) {
        let planned = Dictionary(expiries.map { ($0.holder, $0.warnsFrom) }, uniquingKeysWith: min)
        let ending = listed.values.filter { $0.expiry < .max }.sorted { ($0.expiry, $0.name) < ($1.expiry, $1.name) }
        expiries = ending.map { holder in
            let isReader = holder.isInvited && holder.rights.nodes.isEmpty
            let lead = isReader ? min(Self.timeToWarn, holder.expiry.subtractingSaturated(now) / 4) : Self.timeToWarn
            return (holder, planned[holder] ?? holder.expiry.subtractingSaturated(lead))
        }
    }

    private mutating func add(_ holder: Holder, _ key: [UInt8]) {
        guard let number = numbers[key] else {
            numbers[key] = holders.count
            return holders.append(holder)
        }
        holders[number].rights.formUnion(holder.rights)
        holders[number].expiry = min(holders[number].expiry, holder.expiry)
        (holders[number].name, holders[number].lapse) = (holder.name, holder.lapse ?? holders[number].lapse)
    }

    /// Whether a key no longer sees a topic that it saw under the earlier rules.
    package func hidesTopics(after earlier: AccessRules) -> Bool {
        zip(holders, earlier.holders).contains { !$0.rights.seesAll(of: $1.rights) }
    }

    /// A phrase for each key or token whose rights differ from those in the earlier rules.
    package func changes(after earlier: AccessRules) -> [String] {
        let (old, new) = (earlier.holdersByCredential, holdersByCredential)
        return old.merging(new) { $1 }.compactMap { credential, holder in
            switch (old[credential]?.rights ?? Rights(), new[credential]?.rights ?? Rights()) {
            case (let before, let after) where before == after: nil
            case (Rights(), _): "added \(holder.name)"
            case (_, Rights()): holder.lapse.map { "removed \(holder.name), because \($0)" } ?? "removed \(holder.name)"
            default: "changed the rights of \(holder.name)"
            }
        }.sorted()
    }

    private var holdersByCredential: [[UInt8]: Holder] {
        numbers.mapValues { holders[$0] }.merging(tokens.map { ($0.hash, $0.value) }) { $1 }.merging(pings) { $1 }
    }
}

extension RoleFile.Line {
    /// Why the line does not apply at this time; nil if it does.
    package func lapse(in role: Role, at now: Timestamp) -> String? {
        func seconds(_ time: Int64) -> String { Timestamp(unixNanoseconds: time).description.prefix(19) + "Z" }
        if now.unixNanoseconds >= validity.upperBound {
            return "line \(number) of \(role.rawValue) expired at \(seconds(validity.upperBound))"
        }
        guard now.unixNanoseconds < validity.lowerBound else { return nil }
        return
            "line \(number) of \(role.rawValue) starts at \(seconds(validity.lowerBound)), and the clock is before that"
    }
}
