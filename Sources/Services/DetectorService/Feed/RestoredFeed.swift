import PhiConfiguration

/// A feed as a detector's start finds it, with what its thread needs.
struct RestoredFeed {
    let feed: Feed
    let stores: FeedStores
    /// What availability must read of the earlier runs.
    let past: [EarlierEvents]

    /// In a cluster, it opens the journal too.
    init(
        _ configuration: ServiceConfiguration, _ recovered: RecoveredState, log: EventLog, driver: StoreWriter.Driver,
        _ surroundings: Surroundings
    ) throws {
        let own = recovered.earlierEvents(in: log)
        let common = try configuration.cluster.name.map { _ in
            try ClusterJournal.open(configuration, hasOwnPast: log.lastSequence > 0, driver: driver, surroundings)
        }
        past = common.map { own.followed(by: $0.past, since: $0.journal.since) } ?? [own]
        stores = FeedStores(own: recovered.store, ofJournal: common?.store)
        feed = Feed(
            log, journal: common?.journal, levels: configuration.levels, hasStore: recovered.store != nil,
            at: surroundings.clocks.time)
    }
}
