import PhiClient
import PhiEventLoop
import PhiRequests
import PhiZeroMQ

/// The thread that asks other detectors whether they work, while this one has no etcd.
struct PeerRun: Sendable {
    /// Each element has the control endpoints of all other detectors.
    let questions: Mailbox<[Endpoint]>
    /// It gets an element whenever one of them works.
    let answers: Mailbox<Void>
    let stop: WakeUp
    private let name: String

    init(name: String) throws {
        self.name = name
        questions = try Mailbox()
        answers = try Mailbox()
        stop = try WakeUp()
    }

    func run() throws {
        var loop = EventLoop(until: stop)
        loop.add(questions)
        var lastWorking: Endpoint?
        while !loop.isStopped {
            if let peers = questions.drain().last {
                let ordered = peers.filter { $0 == lastWorking } + peers.filter { $0 != lastWorking }
                lastWorking = ordered.first { !stop.isSignalled && isWorking($0) }
                if lastWorking != nil { answers.put(()) }
            }
            try loop.wait(until: MonotonicClock.now + .seconds(60))
        }
    }

    private func isWorking(_ peer: Endpoint) -> Bool {
        do {
            var client = try ControlClient(endpoint: peer)
            return try client.status(within: .seconds(1)).cluster?.works(for: name) == true
        } catch { return false }
    }
}

extension ClusterStatus {
    /// Whether this is the status of a working cluster, in which another detector than that one sends the alerts.
    func works(for detector: String) -> Bool { scope == .cluster && sender != nil && sender != detector }
}
