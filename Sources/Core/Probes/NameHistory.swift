import PhiAccrual
import PhiDurableFiles

/// Which URL each default name belongs to.
///
/// Alerts, pauses, and tunings are attached to the name of a node. The first URL of a host is called `HOST:PORT`, and further ones
/// get their paths appended. So by the list alone, an edit would pass a name, with all that is attached to it, from one URL to
/// another. A name that depends only on its URL would avoid that, but would rename the nodes of existing lists.
///
/// Instead this type remembers each name that it has given. A URL gets its former name, or else the first one that nothing has had.
/// With an empty history, the names depend only on the list.
package struct NameHistory: Hashable, Sendable, Codable {
    private struct Entry: Hashable, Sendable, Codable {
        var group: String
        var name: String
        /// A hash of the URL, whose query may be secret. Nil if no URL may have this name by default.
        var url: String?
        /// A hash of the settings. It tells the targets apart that have the same URL.
        var settings: String?

        var key: String { "\(group)/\(name)" }
    }
    private var version = Self.currentVersion
    /// Those of the last list come first. The longer a name has been out of use, the later it comes.
    private var entries: [Entry] = []

    private static let currentVersion = 1
    /// Beyond so many names that are out of use, the oldest are forgotten.
    private static let maxFormerNames = 5000

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }

    /// False if a later version of Phi has written it.
    package var isUnderstood: Bool { version == Self.currentVersion }

    private var urlsByKey: [String: String?] { Dictionary(entries.map { ($0.key, $0.url) }) { first, _ in first } }

    /// Gives a name to each URL of a plan that has no stated name, and remembers these names.
    package mutating func name(_ plan: ProbePlan) -> ProbePlan {
        let stated = plan.targets.filter { $0.defaultName == nil }
        let unnamed = plan.targets.indices.filter { plan.targets[$0].defaultName != nil }
        let reserved = reservedEntries(for: stated)
        var names = TargetNames()
        for target in stated { names.reserve(target.identity.name, in: target.identity.group) }
        for entry in entries { names.reserve(entry.name, in: entry.group) }

        var present = unnamed.map { Self.entry(of: plan.targets[$0]) }
        let formerNames = formerNames(of: present, except: Set(reserved.map(\.key)))
        var named = plan
        for (place, index) in unnamed.enumerated() {
            let target = plan.targets[index]
            let group = target.identity.group
            let name = formerNames[place] ?? names.claim(target.candidateNames, in: group)
            named.targets[index].identity = (try? NodeIdentity(group: group, name: name)) ?? target.identity
            present[place].name = name
        }

        let used = Set((present + reserved).map(\.key))
        entries = present + reserved + entries.filter { !used.contains($0.key) }.prefix(Self.maxFormerNames)
        return named
    }

    private static func entry(of target: ProbeTarget) -> Entry {
        Entry(
            group: target.identity.group, name: target.identity.name, url: target.urlHash, settings: target.settingsHash
        )
    }

    /// A stated name is lost to all URLs, unless it only states the default name of its own URL. Each default name has a colon.
    private func reservedEntries(for stated: [ProbeTarget]) -> [Entry] {
        let owners = urlsByKey
        return stated.filter { $0.identity.name.contains(":") }.map { target in
            let entry = Self.entry(of: target)
            return owners[entry.key] == entry.url ? entry : Entry(group: entry.group, name: entry.name)
        }
    }

    /// For each target, the name that its URL has had, if there is one. If a list has a URL several times, unchanged settings decide.
    private func formerNames(of targets: [Entry], except taken: Set<String>) -> [String?] {
        var free = Dictionary(grouping: entries.filter { !taken.contains($0.key) }, by: \.url)
        var names = [String?](repeating: nil, count: targets.count)
        for needsSameSettings in [true, false] {
            for (place, target) in targets.enumerated() where names[place] == nil {
                let match = free[target.url]?.firstIndex { !needsSameSettings || $0.settings == target.settings }
                if let match { names[place] = free[target.url]?.remove(at: match).name }
            }
        }
        return names
    }

    // MARK: In a cluster

    /// Takes over the names of a cluster, and keeps its own where they do not contradict these.
    package mutating func adopt(_ shared: NameHistory) {
        let ownURLs = urlsByKey
        let renamed = Set(shared.entries.filter { ownURLs[$0.key] != $0.url }.map(\.url))
        var known: Set<String> = []
        let own = entries.map { renamed.contains($0.url) ? Entry(group: $0.group, name: $0.name) : $0 }
        entries = (shared.entries + own).filter { entry in
            NodeIdentity.invalidity(ofName: entry.name) == nil && known.insert(entry.key).inserted
        }
    }

    /// Whether each URL of a plan has its name in this history.
    package func hasNames(of plan: ProbePlan) -> Bool {
        let urls = urlsByKey
        return plan.targets.allSatisfy { $0.defaultName == nil || urls[$0.identity.description] == $0.urlHash }
    }
}

extension ProbePlan {
    package var hasDefaultNames: Bool { targets.contains { $0.defaultName != nil } }

    /// A sentence for each URL whose default name is more than its host and port.
    package var sentencesAboutNames: [String] {
        targets.compactMap { target in
            guard let wanted = target.defaultName, wanted != target.identity.name else { return nil }
            return "\(target.description(of: target.probe.check)) is called \(target.identity), "
                + "because another target is or was called \(target.identity.group)/\(wanted)"
        }
    }

    /// The URLs without a stated name that have the same group, host, and port as another such URL.
    var targetsSharingHost: Set<NodeIdentity> {
        let unnamed = targets.filter { $0.defaultName != nil }
        let byHost = Dictionary(grouping: unnamed) { [$0.identity.group, $0.defaultName] }
        return Set(byHost.values.filter { $0.count > 1 }.joined().map(\.identity))
    }
}

extension ProbeTarget {
    /// The second one has the path, but no part that may be a secret.
    fileprivate var candidateNames: [String] {
        let (kind, detail) =
            switch probe.check {
            case .http(let check): (check.isSecure ? "https" : "http", check.shownPath.prefix { $0 != "#" })
            case .tcp: ("tcp", "")
            case .grpc(let check): ("grpc", check.service[...])
            case .exec: ("exec", "")
            }
        let words = detail.split { !$0.isLetter && !$0.isNumber && $0 != "-" && $0 != "_" }
        let name = defaultName ?? identity.name
        return [name, "\(name).\(words.isEmpty ? kind : words.joined(separator: "."))"]
    }

    /// The login is no part of it, so a new password changes no name.
    fileprivate var urlHash: String {
        guard case .http(let check) = probe.check else {
            return fingerprint([identity.group, description(of: probe.check)])
        }
        return fingerprint([identity.group, check.url(at: host)])
    }

    fileprivate var settingsHash: String {
        var parts = ["\(probe.period.nanoseconds)", "\(probe.timeout.nanoseconds)", "\(probe.failureThreshold)"]
        parts += labels.map { "\($0.key)=\($0.value)" }.sorted()
        switch probe.withoutLogin.check {
        case .http(let check):
            parts += [check.expect, check.credentials?.user ?? "", "\(check.verifies)", check.caFile ?? ""]
            parts += [check.redirects.notation ?? ""] + (check.statuses ?? []).map { "\($0)" }
            parts += check.headers.map { "\($0.name):\($0.value)" }
        case .tcp(let check): parts.append(check.expect)
        case .grpc, .exec: break
        }
        return String(fingerprint(parts).prefix(8))
    }
}

extension ProbeTarget {
    /// Equal for targets that are probed in the same way. The detectors of a cluster compare it.
    package var digest: String {
        let labels = labels.sorted { $0.key < $1.key }.flatMap { [$0.key, $0.value] }
        let probes = [probe, startup].compactMap(\.self).map { "\($0.withoutLogin)" }
        return String(fingerprint([host] + probes + labels).prefix(8))
    }
}

extension Probe {
    /// What may be hashed for others to see. A short password could be guessed from a hash.
    fileprivate var withoutLogin: Probe {
        guard case .http(var request) = check else { return self }
        request.credentials?.password = ""
        for index in request.headers.indices where request.headers[index].name.lowercased() == "authorization" {
            request.headers[index].value = ""
        }
        var probe = self
        probe.check = .http(request)
        return probe
    }
}

extension RedirectRule {
    /// The value of `follow_redirects`; nil for a default.
    package var notation: String? {
        switch self {
        case .all: "true"
        case .stopAtOtherHost: "false"
        case .asVisitor, .withinHost: nil
        }
    }
}
