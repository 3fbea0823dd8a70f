import EventLoop
import HeartbeatProtocol
import Notifications
import PhiAccrual
import PhiConfiguration
import ReceivingService
import ZeroMQ

/// Starts, reloads, and stops what turns published verdicts into incidents, notifications, and availability.
struct IncidentService: Sendable {
    let link: IncidentLink
    private let stopLoop: WakeUp
    private let threads: [SocketThread]

    /// - Parameter pauses: Of nodes, with the time that is left of each.
    init(
        _ configuration: ServiceConfiguration, verdicts: PublishedVerdicts, pauses: [NodeIdentity: Duration],
        _ links: ServiceLinks, failure: ThreadFailure
    ) throws {
        let (logger, report) = (links.logger, IncidentReport(at: MonotonicClock.now))
        // Beside the state store and not in it: alerts must go on after it was lost, and a write may succeed again.
        let incidents = configuration.state.map { StateFile(path: "\($0)/incidents") }
        let acknowledgements = configuration.state.map { StateFile(path: "\($0)/notifications") }
        let stop = try WakeUp()
        let notifier = try Notifier(
            configuration.notify, restoring: acknowledgements?.read(),
            canJudge: { report.canJudge(at: MonotonicClock.now) }, save: { try acknowledgements?.write($0) },
            log: { sentence, isProblem in logger.log(level: isProblem ? .warning : .info, "\(sentence)") })
        let now = links.clocks.wall()
        let restored = AvailabilityLoop.Restored(
            labels: verdicts.labels ?? NodeLabels(), pauses: pauses.mapValues { now.addingSaturated($0.nanoseconds) })
        var threads: [SocketThread] = []
        do {
            let link = try IncidentLink(notifier, report)
            link.inputs.put(.verdicts(verdicts))
            threads.append(
                try SocketThread(name: "phi-incidents") {
                    var loop = IncidentLoop(configuration, pauses: pauses, file: incidents, link, links, stop: stop)
                    failure.catching { try loop.run() }
                })
            threads.append(
                try SocketThread(name: "phi-past") {
                    var loop = AvailabilityLoop(configuration, restored, link.availability, links, stop: stop)
                    failure.catching { try loop.run() }
                })
            (self.link, stopLoop, self.threads) = (link, stop, threads)
        } catch {
            stop.signal()
            for thread in threads { thread.join() }
            notifier.stop()
            throw error
        }
    }

    func reload(_ configuration: ServiceConfiguration) {
        link.notifier.reload(configuration.notify)
        link.inputs.put(.settings(configuration.incidentsOfDetector))
        link.availability.inputs.put(.defaultLevel(configuration.levelOfIncidents))
    }

    /// Open incidents stay open: a detector that stops says nothing about its nodes.
    func stop() {
        stopLoop.signal()
        for thread in threads { thread.join() }
        link.notifier.stop()
    }
}
