import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiHeartbeatProtocol
import PhiZeroMQ

/// Options of all commands that send a request to a running detector.
struct RequestOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Endpoint at which the detector accepts requests (default: PHI_CONTROL, the invitation's, or tcp://127.0.0.1:7712).",
            valueName: "endpoint"))
    var control: Endpoint?
    @Option(
        help: ArgumentHelp(
            "Maximum time to wait for the answer (default: from 3s to 2m, depending on the request).",
            valueName: "duration"), transform: Parsing.duration)
    var timeout: Duration?
    @Flag(help: "Print JSON.")
    var json = false
    @OptionGroup(title: "Security") var keys: KeyOptions

    private static let usualTimeout: Duration = .seconds(3)

    /// No request takes longer, so a longer --timeout was meant as something else.
    private static let longestRequest: Duration = .seconds(600)

    /// - Parameter advice: What to write instead.
    func warnOfLongTimeout(_ advice: String) {
        guard let timeout, timeout > Self.longestRequest else { return }
        Console.warn("--timeout only limits the wait for the detector's answer: \(advice)")
    }

    /// An invitation to a cluster has several.
    var endpoints: [Endpoint] { get throws { try keys.endpoints(of: .control, given: control.map { [$0] } ?? []) } }
    var endpoint: Endpoint { get throws { try endpoints[0] } }

    func makeClient() throws -> ControlClient { try ControlClient(anyOf: endpoints) }

    /// Sends a request and prints the answer: as JSON or as text.
    /// - Parameter defaultTimeout: Timeout of the request unless the user set `--timeout`.
    func answer<Answer: Codable & Sendable>(
        _ request: DetectorRequest, defaultTimeout: Duration = usualTimeout,
        amendingJSON amend: ([UInt8]) throws -> [UInt8] = { $0 }, asText lines: (Answer) -> [String]
    ) throws {
        var client = try makeClient()
        let within = timeout ?? defaultTimeout
        do {
            if within > Self.usualTimeout {
                let control = try endpoint
                client.onDelay = (
                    Self.usualTimeout,
                    {
                        Console.note(
                            "no answer from \(control) yet. Large fleets take longer. Is 'phi detect' running there?")
                    }
                )
            }
            if json {
                let answer: JSONValue = try client.request(request, within: within)
                Console.print(try amend(WireJSON.encode(answer)))
            } else {
                for line in lines(try client.request(request, within: within)) { Console.print(line) }
            }
        } catch let error as ControlError where [.noMatch, .unknownNode].contains(error.code) {
            throw failure(error.message)
        }
    }

    /// Reports that a request names no node that the detector has.
    func failure(_ message: String) -> ExitCode {
        Console.error(message)
        return ExitCode(1)
    }
}

extension Parsing {
    /// Parses a node such as `edge/edge-1`.
    static func node(_ text: String) throws -> NodeIdentity { try explained { try NodeIdentity(writtenAs: text) } }
    static func group(_ text: String) throws -> PolicyScope { try explained { try PolicyScope(groupNamed: text) } }
}
