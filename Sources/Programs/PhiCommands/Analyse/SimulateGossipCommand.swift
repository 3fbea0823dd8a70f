import ArgumentParser
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiGossip
import PhiSimulation

struct SimulateGossipCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate-gossip",
        abstract: "Simulate a cluster of gossip agents in virtual time.",
        discussion: """
            Each simulated agent runs the protocol of 'phi gossip', and most have the real detector. \
            docs/internals/gossip.md explains the tables.

            Example: phi simulate-gossip spread --agents 100
            """)

    @Argument(help: "Table to print: spread, joins, traffic, accuracy, or cuts.")
    var table: GossipTable
    @Option(help: ArgumentHelp("Number of agents.", valueName: "number"))
    var agents = 100
    @Option(help: ArgumentHelp("How many agents have a detector, for 'spread' (default: all).", valueName: "number"))
    var detectors: Int?
    @Option(help: ArgumentHelp("How much each agent sends at most, in bytes per second.", valueName: "bytes"))
    var maxBytes = GossipAgent.Configuration().maxBytes
    @OptionGroup var confirmation: ConfirmOption
    @Option(help: ArgumentHelp("Seed for random choices: equal seeds give equal results.", valueName: "number"))
    var seed: UInt64 = 1

    private static let agentRange = 3...20_000

    func validate() throws {
        guard Self.agentRange.contains(agents) else {
            throw ValidationError(
                "invalid number of agents \(agents): expected \(Self.agentRange.lowerBound) to \(Self.agentRange.upperBound)"
            )
        }
        guard detectors.map({ (1...agents).contains($0) }) ?? true else {
            throw ValidationError(
                "invalid number of detectors \(detectors ?? 0): expected 1 to \(agents), the number of agents")
        }
        guard detectors == nil || table == .spread else {
            throw ValidationError("--detectors has an effect only on the table spread: leave it out")
        }
        guard (1000...1_000_000_000).contains(maxBytes) else {
            throw ValidationError("invalid limit \(maxBytes): expected 1000 to 1000000000 bytes per second")
        }
    }

    func run() throws {
        let standard = ServiceConfiguration()
        var detector = Detector.Configuration(levels: standard.levels, model: standard.model, seed: seed)
        detector.rules.all.hold = standard.suspicion.hold
        detector.rules.all.confirmations = confirmation.confirm
        var measurements = GossipMeasurements(watching: detector)
        (measurements.seed, measurements.configuration.maxBytes) = (seed, maxBytes)
        try table.run(measurements, agents: agents, detectors: detectors) { Console.print($0) }
    }
}

extension GossipTable: ExpressibleByArgument {}
