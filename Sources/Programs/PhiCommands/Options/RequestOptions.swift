import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEvents
import PhiRequests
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
    /// For a change that may concern all nodes.
    static let timeoutOfSelections: Duration = .seconds(30)

    /// No request takes longer, so a longer --timeout was meant as something else.
    private static let longestRequest: Duration = .seconds(600)

    /// - Parameter advice: What to write instead.
    func refuseLongTimeout(_ advice: String) throws {
        guard let timeout, timeout > Self.longestRequest else { return }
        throw ValidationError("--timeout only limits the wait for the detector's answer, to 10m at most: \(advice)")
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
        if json {
            let answer: JSONValue = try send(request, defaultTimeout: defaultTimeout)
            Console.print(try amend(WireJSON.encode(answer)))
        } else {
            for line in lines(try send(request, defaultTimeout: defaultTimeout)) { Console.print(line) }
        }
    }

    /// Sends a request, and warns if its effect is not saved.
    func send<Answer: Codable & Sendable>(_ request: DetectorRequest, defaultTimeout: Duration) throws -> Answer {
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
            let reply: Acknowledged<Answer> = try client.request(request, within: within)
            reply.warnUnlessPersisted()
            return reply.answer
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

/// An answer, and whether the detector has saved the effect of its request.
private struct Acknowledged<Answer: Codable & Sendable>: Codable, Sendable {
    private enum CodingKeys: CodingKey { case persisted }

    let answer: Answer
    private let isPersisted: Bool

    init(from decoder: any Decoder) throws {
        answer = try Answer(from: decoder)
        isPersisted = (try? decoder.container(keyedBy: CodingKeys.self).decode(Bool.self, forKey: .persisted)) ?? true
    }

    func encode(to encoder: any Encoder) throws { try answer.encode(to: encoder) }

    func warnUnlessPersisted() {
        guard !isPersisted else { return }
        Console.warn(
            "the change is in effect, but not saved yet: it is lost if the detector restarts before the state store works again ('phi status' says why)"
        )
    }
}

extension Parsing {
    /// Parses a node such as `edge/edge-1`.
    static func node(_ text: String) throws -> NodeIdentity { try explained { try NodeIdentity(writtenAs: text) } }
    static func group(_ text: String) throws -> PolicyScope { try explained { try PolicyScope(groupNamed: text) } }
}
