import PhiAccrual
import PhiDurableFiles
import PhiNotifications

/// Finds the scope of a subscriber's alerts. All subscribers of one source find the same, however they reach it.
package struct SubscriberScope: Sendable {
    /// The setting `incidents.scope`.
    package var named: String?
    private let feed: VerdictFeed
    /// Keeps `learned`, so that a restart does not need all detectors.
    private let file: DurableFile?
    /// The scope that follows from what the source has said.
    private var learned: String?
    /// What each detector has said.
    private var ofDetectors: [String?]
    /// Until then it waits for the source, and afterwards it makes do with the source's addresses.
    private let deadline: Instant

    package init(named: String?, feed: VerdictFeed, file: DurableFile?, at now: Instant) {
        self.named = named
        self.feed = feed
        self.file = file
        learned = file.flatMap(AlertScope.read)
        ofDetectors = feed.detectors.map { _ in nil }
        deadline = now + FeedMirror.timeToConnect
    }

    /// Nil while it is not known yet.
    package func scope(at now: Instant) -> String? {
        if let known = named ?? learned { return known }
        guard now >= deadline else { return nil }
        if let name = feed.clusterName { return AlertScope.ofCluster(name, id: "") }
        let scopes = zip(ofDetectors, feed.detectors).map { scope, detector in
            scope ?? AlertScope.ofUnknownDetector(at: detector.events.address, isLocal: !detector.events.isRemote)
        }
        return AlertScope.ofSubscribers(to: scopes)
    }

    /// - Parameter scopes: By detector; nil for one that has said nothing.
    package mutating func note(scopes: [String?]) {
        guard !scopes.isEmpty else { return }
        ofDetectors = zip(scopes, ofDetectors).map { $0 ?? $1 }
        let known = ofDetectors.compactMap(\.self)
        if known.count == ofDetectors.count { learn(AlertScope.ofSubscribers(to: known)) }
    }

    package mutating func note(clusterID: String) {
        if let name = feed.clusterName { learn(AlertScope.ofCluster(name, id: clusterID)) }
    }

    private mutating func learn(_ scope: String) {
        guard scope != learned else { return }
        learned = scope
        if let file { AlertScope.write(scope, to: file) }
    }
}
