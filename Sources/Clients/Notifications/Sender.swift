import ChildProcesses
import Curl
import DurableFiles
import EventLoop
import HeartbeatProtocol
import Platform

/// Carries out deliveries. Each blocks its caller until it has ended.
final class Sender: Sendable {
    private let commands = RunningCommands()
    private let cancellation: WakeUp

    private let output: @Sendable ([UInt8]) -> Void

    /// - Parameter output: Gets what commands print. It belongs in no log, because they may repeat a URL with its secret.
    init(output: @escaping @Sendable ([UInt8]) -> Void = { _ in }) throws {
        (cancellation, self.output) = (try WakeUp(), output)
    }

    /// Ends all deliveries, also later ones.
    func cancel() {
        cancellation.signal()
        commands.endAll()
    }

    func send(_ request: Request, to receiver: Receiver) -> Outcome {
        guard receiver.kind != .exec else {
            let command = TimedCommand(line: request.target, timeLimit: receiver.timeout)
            let pipe: CommandOutput
            do { pipe = try CommandOutput(receive: output) } catch { return .unavailable("\(error)") }
            let ending = command.run(input: request.body ?? [], environment: request.fields, in: commands, output: pipe)
            return ending.isGood ? .accepted : .rejected("its command \(ending)")
        }
        var settings = HTTPTransfers.Settings()
        (settings.caFile, settings.usesProxy) = (receiver.caFile, !Self.isLoopback(request.target))
        let transfers = HTTPTransfers(settings)
        let headers = request.fields.map { "\($0): \($1)" } + ["User-Agent: phi/\(ProgramVersion.current)"]
        let transfer = transfers.begin(request.target, body: request.body, headers: headers, timeout: receiver.timeout)
        while transfer.outcome == nil, !cancellation.isSignalled {
            transfers.proceed(within: receiver.timeout, orOn: [cancellation])
        }
        // The status is the answer, even if the rest of it never came.
        if transfer.status >= 200 {
            return Outcome(status: transfer.status, retryAfter: transfer.retryAfter, of: receiver.kind)
        }
        return switch transfer.outcome {
        case .failure(.unreachable(let reason)): .unavailable(reason)
        case .failure(.tls): .unavailable("TLS failed: check its certificate, and ca_file if its authority is your own")
        case .success, nil: .unavailable("it gave no answer")
        }
    }

    /// A proxy would reach its own machine.
    private static func isLoopback(_ url: String) -> Bool {
        guard let match = url.prefixMatch(of: /\w+:\/\/(?:[^\/?#]*@)?(?:\[([^\]]*)\]|([^:\/?#]*))/) else {
            return false
        }
        let host = String(match.1 ?? match.2 ?? "")
        return host == "localhost" || InternetAddress(host)?.isLoopback == true
    }
}

extension Receiver {
    /// Sends a made-up incident and its end, in one attempt each. Alertmanager ends it by itself after two minutes, because it passes on
    /// no alert that ends within its `group_wait`.
    /// - Parameter output: Gets what a command prints.
    /// - Returns: Why it failed; nil if the receiver accepted it.
    package func sendTest(output: @escaping @Sendable ([UInt8]) -> Void) throws -> String? {
        let (sender, time) = (try Sender(output: output), Timestamp(unixNanoseconds: WallClock.now))
        var incident = Incident()
        (incident.id, incident.began) = ("test-\(fingerprint(["\(time)"]).prefix(16))", time)
        (incident.subject, incident.summary) = ("test", "This is a test message from Phi")
        var end = incident
        (end.ended, end.endReason, end.revision, end.summary) = (
            time, .recovered, 2, "The test message from Phi has ended"
        )
        let steps = [[Message(.opened, incident)], [Message(.closed, end)]]
        for changes in kind == .alive ? [[]] : kind == .alertmanager ? [steps[0]] : steps {
            let request = Request(Delivery(receiver: self, messages: changes), at: time, alertLifetime: .seconds(120))
            if let failure = sender.send(request, to: self).failure { return failure }
        }
        return nil
    }
}
