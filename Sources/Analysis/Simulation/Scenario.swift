import PhiAccrual

/// What happens in a simulation: nodes, their network, and faults.
///
/// `Scenario(parsing:file:)` reads the notation of scenario files. Times are nanoseconds; those of faults count from the end of the
/// time in which the detector learns.
package struct Scenario: Hashable, Sendable {
    /// Nodes that differ only in their names.
    package struct Fleet: Hashable, Sendable {
        package var count = 1
        package var group = "nodes"
        package var interval: Int64 = 1_000_000_000
        /// Whether their heartbeats state the interval.
        package var announcesInterval = true
        /// When the first of them starts; nil: all start within the first interval of the simulation.
        package var start: Int64?
        /// Time between two starts, if `start` is stated.
        package var apart: Int64 = 0
        /// The relay whose connection they share; nil: each node has its own connection.
        package var relay: String?
        /// If the detector expects them: the `join_within` of their group.
        package var joinWithin: Int64?
        /// Whether a prober sends their heartbeats. They then have no incarnations, and are numbered by the clock.
        package var isProbed = false

        package init(count: Int = 1, interval: Int64 = 1_000_000_000) {
            (self.count, self.interval) = (count, interval)
        }
    }

    package var fleets: [Fleet] = []
    package var network = Network()
    /// Networks that replace the first one, each from an instant on.
    package var networkChanges: [NetworkChange] = []
    /// How long the detector learns before the first fault.
    package var learning: Int64 = 300_000_000_000
    /// How long the simulation runs after that.
    package var time: Int64 = 60_000_000_000
    package var faults: [Fault] = []
    package var forgeries: [Forgery] = []
    package var detectorFaults: [DetectorFault] = []

    /// Names of the recordings that networks take their delays from.
    package var recordings: Set<String> { Set(([network] + networkChanges.map(\.network)).compactMap(\.recording)) }
    /// Sets the delays of a recording. The simulation reads no files itself.
    package mutating func set(_ delays: [Int64], ofRecording name: String) {
        if network.recording == name { network.recordedDelays = delays }
        for index in networkChanges.indices where networkChanges[index].network.recording == name {
            networkChanges[index].network.recordedDelays = delays
        }
    }

    package static let maxNodes = 100_000
    /// About a minute of simulation.
    package static let maxHeartbeats = 100_000_000

    package init() {}
}

/// How packets travel from the nodes to the detector.
///
/// Each connection is an ordered stream of bytes: a lost packet delays everything that follows it.
package struct Network: Hashable, Sendable {
    /// Mean and standard deviation of the time that a packet takes.
    package var delay: Int64 = 200_000
    package var jitter: Int64 = 0
    /// Name of a recording from which delays are taken; nil for normally distributed ones.
    package var recording: String?
    /// Its delays, in addition to `delay`, in order. Each connection begins at a random place.
    package var recordedDelays: [Int64] = []
    /// Share of lost packets: 0 up to, but not including, 1.
    package var loss = 0.0
    /// Mean length of a time in which all packets are lost; 0: packets are lost independently.
    package var burst: Int64 = 0
    /// Share of heartbeats that arrive twice, because two paths lead to the detector.
    package var duplicates = 0.0
    /// Share of heartbeats that take another path, on which they may be overtaken by later ones.
    package var reordering = 0.0
    /// Interval at which a gateway delivers what it has collected; 0: there is no gateway.
    package var batch: Int64 = 0
}

/// From an instant on, the network has other properties.
package struct NetworkChange: Hashable, Sendable {
    package var at: Int64
    package var network: Network
}

/// Something that happens to some nodes, each hit once.
package struct Fault: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// The process is killed. The kernel closes its connection.
        /// - Parameter replay: After this time, someone sends its last heartbeats again, as they were.
        case crash(replay: Int64?)
        /// The host disappears, and closes nothing.
        case powerLoss
        /// The process is stopped; nil: for good.
        case freeze(Int64?)
        /// The process is killed, and started again after this time.
        case restart(after: Int64, Clock)
        /// The process is killed and started again for this time; nil: until the simulation ends.
        case crashLoop(up: Int64, down: Int64, Int64?)
        /// The node says goodbye, and is started again after this time; nil: never.
        case leave(Int64?)
        /// The process ends with a report of its failure, and is started again after this time; nil: never.
        case fail(Int64?)
        /// The node's prober says goodbye, and is started again after this time.
        case proberRestart(Int64)
        /// An operator pauses the node for this time.
        case pause(Int64, endsWhenHeard: Bool)
        /// The node's key is not valid for this time.
        case refusal(Int64)
        /// The connection closes while the process lives, as when a proxy restarts.
        case disconnect
        /// A gateway keeps all heartbeats for this time, and then delivers them together.
        case store(Int64)
        /// No packets arrive for this time.
        case cut(Int64, Direction)
        /// Further processes with the same name start.
        case duplicate(senders: Int)
    }
    /// The clock of a restarted process, compared with that of the process before it. Incarnations are read from it.
    package enum Clock: String, Hashable, Sendable, CaseIterable {
        case newer, equal, older
        /// The clock of a machine without a battery, and one that is far ahead.
        case year1970 = "1970"
        case year2098 = "2098"
    }
    package enum Direction: String, Hashable, Sendable, CaseIterable {
        case both
        /// Only packets from nodes to the detector are lost.
        case toDetector = "to-detector"
        /// Only acknowledgements are lost. Heartbeats arrive until the senders give up their connections.
        case toNodes = "to-nodes"
    }
    /// How many nodes a fault hits. They are drawn at random.
    package enum Share: Hashable, Sendable {
        case count(Int)
        case fraction(Double)
        case all
        /// The node with this name, such as `web/web-3`.
        case node(String)
    }

    package var at: Int64
    package var kind: Kind
    package var share = Share.all
    /// The group of the nodes; nil: any.
    package var group: String?
    /// Time between two nodes that are hit.
    package var apart: Int64 = 0
}

/// Heartbeats that no node sent.
package struct Forgery: Hashable, Sendable {
    package var at: Int64
    package var duration: Int64
    /// Heartbeats per second.
    package var rate: Double
    /// The group that they name; nil: they name no node.
    package var group: String?
}

/// Something that happens to the detector itself.
package struct DetectorFault: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// Its process is stopped.
        case pause
        /// Its machine is suspended: its monotonic clock stands still.
        case suspension
        /// It receives no more than this number of heartbeats per second.
        case overload(Double)
        /// Heartbeats wait in the system's queues for this many nanoseconds, while its sockets report that nothing has arrived.
        case lag(Int64)
        /// It is shut down, and started again with its state store.
        case restart
    }
    package var at: Int64
    package var duration: Int64
    package var kind: Kind
}
