import ArgumentParser
import PhiCommandSupport
import PhiRoles
import PhiZeroMQ

struct KeyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "Print the public key or the fingerprint of a CURVE key file.",
        discussion: """
            Role files list public keys. Logs and events name keys by their fingerprints. A secret key is never printed.

            Example: phi key show edge-1.pub
            """)

    enum Action: String, CaseIterable, ExpressibleByArgument { case show, fingerprint }
    @Argument(help: "What to print: the public key, or its fingerprint.")
    var action: Action
    @Argument(help: "A file NAME.pub or NAME.key.")
    var file: String

    func run() throws {
        let key =
            try file.hasSuffix(".pub")
            ? CurvePublicKey(contentsOfFile: file) : CurveSecretKey(contentsOfFile: file).publicKey
        Console.print(action == .show ? key.description : key.fingerprint)
    }
}
