import ArgumentParser
import PhiAccrual

/// The option of real and of simulated agents that makes suspicions wait for other agents.
struct ConfirmOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Publish a suspicion when this many other agents agree, but at most one timeout later: 0 to 16.",
            valueName: "number"))
    var confirm = 0

    func validate() throws {
        guard (0...PeerEvidence.maxPeers).contains(confirm) else {
            throw ValidationError(
                "--confirm \(confirm) is out of range: give a number from 0 to \(PeerEvidence.maxPeers)")
        }
    }
}
