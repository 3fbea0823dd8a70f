import Testing

/// Tests of the real programs, as separate processes on real sockets.
///
/// In one process they run one after the other, since all at once would delay each other's deadlines. `tools/test` runs
/// a few files at a time.
@Suite(.serialized) struct SystemTests {}
