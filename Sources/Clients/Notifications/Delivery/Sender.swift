import PhiChildProcesses
import PhiCurl
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiPlatform

/// Carries out deliveries. Each blocks its caller until it has ended.
final class Sender: Sendable {
    /// systemd's variables that describe our own process. With them, a command could report to systemd in our name.
    ///
    /// Source: systemd.exec(5), “Environment variables in spawned processes”.
    private static let serviceVariables: Set<String> = [
        "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "MAINPID", "MANAGERPID", "SYSTEMD_EXEC_PID", "INVOCATION_ID",
        "JOURNAL_STREAM", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES",
    ]
    /// The most bytes that are read of an answer.
    private static let maxAnswerSize = 32 << 10
    /// The most bytes of an HTTP answer that are searched for its reason.
    private static let maxQuotedSize = 4096

    private static let pausesBeforeMails: [Duration] = [.zero, .seconds(1), .seconds(3)]

    private let commands = RunningCommands()
    private let cancellation: WakeUp
    private let output: @Sendable ([UInt8]) -> Void

    /// - Parameter output: Gets what commands print. It belongs in no log, because they may repeat a URL with its secret.
    init(output: @escaping @Sendable ([UInt8]) -> Void = { _ in }) throws {
        cancellation = try WakeUp()
        self.output = output
    }

    /// Ends all deliveries, also later ones.
    func cancel() {
        cancellation.signal()
        commands.endAll()
    }

    func send(_ delivery: Delivery, at time: Timestamp) -> Outcome {
        let request = delivery.request(at: time)
        return switch request.transport {
        case .shell: run(request, of: delivery.receiver)
        case .http: post(request, to: delivery.receiver)
        case .smtp(let envelope): mail(request, in: envelope, to: delivery.receiver)
        }
    }

    private func run(_ request: Request, of receiver: Receiver) -> Outcome {
        var command = TimedCommand(line: request.target, timeLimit: receiver.timeout)
        command.hiddenVariables = Self.serviceVariables
        let pipe: CommandOutput
        do { pipe = try CommandOutput(receive: output) } catch { return .unavailable("\(error)") }
        let ending = command.run(input: request.body ?? [], environment: request.fields, in: commands, output: pipe)
        return ending.isGood ? .accepted : .rejected("its command \(ending)\(Self.adviceOnSandbox)")
    }

    /// Empty unless systemd runs this process without the right to gain privileges, as Phi's units do.
    private static var adviceOnSandbox: String {
        guard environmentValue("INVOCATION_ID") != nil,
            readText(of: "/proc/self/status", size: 8192)?.contains("NoNewPrivs:\t1") == true
        else { return "" }
        return
            "; the service's sandbox forbids sendmail (use the receiver 'email'), sudo, and writing to most files (add ReadWritePaths=)"
    }

    private func post(_ request: Request, to receiver: Receiver) -> Outcome {
        // For a URL on loopback, a proxy would reach its own machine.
        let transfers = transfers(for: receiver, usesProxy: URLParts(request.target)?.isLoopback != true)
        let headers = request.fields.map { "\($0): \($1)" } + ["User-Agent: phi/\(ProgramVersion.current)"]
        let transfer = transfers.begin(request.target, body: request.body, headers: headers, timeout: receiver.timeout)
        wait(for: transfer, of: transfers)
        if transfer.proxyStatus >= 300 { return .unavailable("the proxy answered with status \(transfer.proxyStatus)") }
        // The status is the answer, even if the rest of it never came.
        guard transfer.status >= 200 else { return Self.outcome(ofUnanswered: transfer) }
        let body = String(decoding: transfer.received.prefix(Self.maxQuotedSize), as: UTF8.self)
        let answer = HTTPAnswer(
            status: transfer.status, retryAfter: transfer.retryAfter,
            body: Quotation.of(body, hidingSecretsOf: receiver))
        return receiver.kind.channel.outcome(of: answer)
    }

    /// A recipient that the server puts off with a 4xx is tried again alone, so that the others get the mail only once.
    private func mail(_ request: Request, in envelope: MailEnvelope, to receiver: Receiver) -> Outcome {
        let transfers = transfers(for: receiver, usesProxy: false)
        var envelope = envelope
        var refusals: [String: String] = [:]
        let url = MailGreeting(ofSender: envelope.sender).added(to: request.target)
        for (attempt, pause) in Self.pausesBeforeMails.enumerated() where !envelope.recipients.isEmpty {
            if pause > .zero { transfers.proceed(within: pause, orOn: [cancellation]) }
            let transfer = transfers.begin(
                url, mail: request.body ?? [], in: envelope, timeout: receiver.timeout)
            wait(for: transfer, of: transfers)
            let answer = SMTPAnswer(transfer.received)
            guard case .success = transfer.outcome else {
                if attempt > 0 { continue }
                if answer.lacksPlainLogin, envelope.login?.isPlain == true, !transfer.wasConnected {
                    envelope.login?.isPlain = false
                    return mail(request, in: envelope, to: receiver)
                }
                if url.hasPrefix("smtp:"), transfer.wasReached, transfer.received.isEmpty {
                    return .unavailable(
                        "it sent no greeting: if it expects TLS at once, as on port 465, write smtps:// in place of smtp://"
                    )
                }
                guard let refusal = answer.lastRefusal else { return Self.outcome(ofUnanswered: transfer) }
                return .rejected("it answered \(Quotation.of(refusal, hidingSecretsOf: receiver))")
            }
            let refused = answer.refusals(of: envelope.recipients)
            for recipient in envelope.recipients {
                refusals[recipient] = refused.first { $0.recipient == recipient }?.reply
            }
            envelope.recipients = refused.filter { $0.reply.hasPrefix("4") }.map(\.recipient)
        }
        guard let (recipient, reply) = refusals.min(by: <) else { return .accepted }
        return .acceptedInPart("it refused \(recipient): \(Quotation.of(reply, hidingSecretsOf: receiver))")
    }

    private func transfers(for receiver: Receiver, usesProxy: Bool) -> Transfers {
        var settings = Transfers.Settings()
        settings.caFile = receiver.caFile
        settings.usesProxy = usesProxy
        settings.maxReceived = Self.maxAnswerSize
        return Transfers(settings)
    }

    private func wait(for transfer: Transfers.Transfer, of transfers: Transfers) {
        while transfer.outcome == nil, !cancellation.isSignalled {
            transfers.proceed(within: .seconds(1), orOn: [cancellation])
        }
    }

    private static func outcome(ofUnanswered transfer: Transfers.Transfer) -> Outcome {
        switch transfer.outcome {
        case .failure(.unreachable(let reason)): transfer.wasConnected ? .rejected(reason) : .unavailable(reason)
        case .failure(.tls(let detail)) where detail.contains("wrong version number"):
            .unavailable(
                "it does not expect TLS on this port: check the scheme of its URL, such as smtp:// in place of smtps://"
            )
        case .failure(.tls): .unavailable("TLS failed: check its certificate, and ca_file if its authority is your own")
        case .success, nil: .unavailable("it gave no answer")
        }
    }
}

extension Receiver {
    /// Sends a made-up incident and its end, in one attempt each. A receiver that ends an alert without repeats gets no end, because
    /// Alertmanager passes on no alert that ends within its `group_wait`.
    ///
    /// - Parameter output: Gets what a command prints.
    /// - Returns: Why it failed; nil if the receiver accepted it.
    package func sendTest(from origin: Origin, output: @escaping @Sendable ([UInt8]) -> Void) throws -> String? {
        let sender = try Sender(output: output)
        let time = Timestamp(unixNanoseconds: WallClock.now)
        var incident = Incident()
        incident.id = "test-\(fingerprint(["\(time)"]).prefix(16))"
        incident.began = time
        incident.subject = "test"
        incident.summary = "This is a test message from Phi"
        let messages = kind.traits.getsIncidents ? [Message(.opened, incident)] : []
        let opening = Delivery(receiver: self, origin: origin, messages: messages, isTest: true)
        if let failure = sender.send(opening, at: time).failure { return failure }
        guard !kind.traits.needsRepeats else { return nil }
        let later = Timestamp(unixNanoseconds: WallClock.now)
        var end = Message(
            .closed, incident.ended(.recovered, summary: "The test message from Phi has ended", at: later))
        end.thread = opening.id
        return sender.send(Delivery(receiver: self, origin: origin, messages: [end], isTest: true), at: later).failure
    }
}
