import PhiStateStore

/// The state stores behind a `Feed`. Each is nil without a state folder.
struct FeedStores {
    let own: StoreWriter?
    /// That of the `ClusterJournal`.
    let ofJournal: StoreWriter?

    /// - Parameter deliver: Gets the answers to pings once the disk has them. It may be called on another thread.
    func persist(_ effects: Feed.Effects, deliver: @escaping @Sendable ([PingAnswer]) -> Void) {
        for page in effects.pages { own?.learned(page) }
        for commit in effects.commitsOfJournal { ofJournal?.append(commit.events, with: commit.changes) }
        if !effects.commit.isEmpty { own?.append(effects.commit.events, with: effects.commit.changes) }
        for answers in effects.pingAnswers { own?.learned(.completion { deliver(answers) }) }
    }

    /// Writes what a lost state store has missed, if its files can be written again.
    /// - Returns: Whether that has ended a loss of the detector's own one.
    @discardableResult
    func resume(with feed: borrowing Feed) -> Bool {
        if let ofJournal, ofJournal.loss != nil, let log = feed.journal?.log { _ = ofJournal.resume(with: log) }
        guard let own, own.loss != nil else { return false }
        return own.resume(with: feed.log)
    }

    /// - Parameter time: For storing learned state, in each of them.
    func close(within time: Duration) {
        ofJournal?.close(within: time)
        own?.close(within: time)
    }
}
