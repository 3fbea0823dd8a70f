import Foundation
import PhiAccrual
import Testing

/// Tests that take longer than an ordinary test may, or that gain from randomness and repetition. `tools/soak` runs one
/// of them, and lists them with the comments here. `tools/test --all` runs the short form of each, without its claims
/// about real time. So it skips a soak that has no other claims.
package enum Soak: String, CaseIterable, Sendable {
    case alerts  // simulates histories from the nodes to the receivers, and checks their alerts: 24, or 2,000 new ones
    case availability  // asks about 30 days of history of 10 or 1,000 nodes; in full also how that delays verdicts
    case cable  // pulls the cable between a detector and 200 nodes, and puts it back: once, or ten times for up to 20 s
    case claims  // runs 'phi lead' as twins, with --job, and without rights; in full also cut off
    case cluster  // replaces the sender of a cluster; in full all three detectors, and etcd fails and fills up
    case coldStart = "cold-start"  // kills and stops young nodes, and closes connections: for 20 s or 20 minutes
    case corruption  // damages files of a state folder after a crash: 60 or 1,000 times
    case counts  // runs all tests with their full counts of seeds, of which CI takes a few; it has no short form
    case failover  // resets connections of living nodes, and kills balanced backends: 4 and 1, or 200 and 25 times
    case faults  // simulates random mixtures of all faults: the same 400 each time, or 20,000 new ones
    case fleet  // kills, cuts, and stops etcd and three detectors that share 60 nodes, or 10,000 in ten rounds
    case frames  // sends mutated frames to all ports: 100,000 or ten million
    case fuzz  // gives each parser mutated inputs: 25 to 250, or ten million that coverage guides (see tools/fuzz)
    case gossip  // stops and kills agents: 6, or 60 beside those of Serf; simulates 30, or 1,000 and 10,000
    case groups  // freezes 20 groups of nodes that beat at very different intervals
    case handshakes  // attacks each port with valid and invalid keys, 400 or 100,000 times; in full also their cost
    case hooks  // stops and kills a watcher that runs commands for 60 or 1,000 suspicions: 10 or 100 times each
    case jeromq  // watches a node that uses JeroMQ, beside a subscriber that does: for 10 s, or five minutes with a cut
    case kills  // kills a detector with persistent state again and again, in the middle of its work: 3 or 50 times
    case leaders  // kills, freezes, and cuts off leaders and detectors, and restores etcd: in one round, or in 40
    case lossy  // drops the packets of each kind of connection; in full also measures lossy links beside Serf
    case machine  // follows the manual under a real systemd in two QEMU guests; it needs root, and has no short form
    case metrics  // lets Prometheus and hostile clients use HTTP; in full also with a stall, and with 100,000 nodes
    case names  // watches 5,000 nodes whose names are ever new for 30 minutes, or 300 for 15 s
    case newest  // runs tests with the newest libcurl, c-ares, Python, and pyzmq; it needs root, and has no short form
    case packages  // tries the Debian packages and the wheel; in full in new systems, and also the container image
    case page  // checks the API against its schema; in full also the page with 100,000 nodes, listeners, and a flood
    case pings  // floods a detector of 20 or 1,000 nodes with pings from wrk; in full also their rate beside /livez
    case probes  // probes 50 targets, or 5,000 for ten minutes and ZooKeeper, etcd, and Redis while they are killed
    case quorum  // counts the votes of three detectors that are cut off, stopped, and killed; in full also with loss
    case service  // simulates an hour in which each part may fail, and asks what a user would ask: 4 times, or 2,000
    case verdicts  // simulates every kind of fault, and checks what the detector says: with one seed, or with a hundred
    case stops  // stops a detector of a thousand nodes: once, or many times for up to 30 s
    case store  // drives a state store through faults, beside a detector that never stops: 6 or 1,000 times
    case timing  // runs all tests with their claims about real time; it needs a quiet machine, and has no short form
    case twins  // simulates one detector beside three that fail, and compares them: 6 times, or with 500 new seeds
    case weight  // counts bytes per node, and allocations and system calls per heartbeat; in full also two weeks' churn
    case workflows  // runs the steps of GitHub's workflows in a new system; it needs root, and has no short form

    private static let environment = ProcessInfo.processInfo.environment
    /// Name of the soak that `tools/soak` runs; nil in a run of all tests.
    private static let only = environment["PHI_SOAK"]
    package static let isFull = environment["PHI_SOAK_FULL"] != nil
    package static let withoutRequest: Comment = "a soak: run tools/soak NAME, or its short form with tools/test --all"

    var isAskedFor: Bool { Self.only.map { $0 == rawValue } ?? TestRun.hasSlowTests }

    /// The source of random numbers. It prints its seed; `tools/soak --seed` sets it.
    package func random() throws -> SplitMix64 { SplitMix64(seed: try seed()) }

    /// The seed that was given. Without one, a full form draws its seed. Prints the seed.
    /// - Parameter short: The seed of the short form. It is fixed, so that a failure in CI is due to the change.
    package func seed(short: UInt64 = 1) throws -> UInt64 {
        let given = try Self.environment["PHI_SOAK_SEED"].map {
            try #require(UInt64($0), "a seed is a whole number of at least 0, not \"\($0)\"")
        }
        let seed = given ?? (Self.isFull ? UInt64.random(in: 0...999_999_999) : short)
        print("soak \(rawValue), \(Self.isFull ? "full" : "short") form: --seed \(seed)")
        return seed
    }

    /// Whether programs that only a full form uses are installed. If not, prints how to install them.
    package static func has(_ files: [String], of packages: String, for purpose: String) -> Bool {
        if files.allSatisfy({ FileManager.default.fileExists(atPath: $0) }) { return true }
        print("skipped: \(purpose). To run it, install the Debian packages it needs: apt-get install \(packages)")
        return false
    }
}

extension Soak {
    /// Enables the test if this soak was requested.
    package var trait: ConditionTrait { .enabled(if: isAskedFor, Self.withoutRequest) }
}
