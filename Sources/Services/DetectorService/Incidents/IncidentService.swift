import EventLoop
import HeartbeatProtocol
import Notifications
import PhiAccrual
import PhiConfiguration
import ReceivingService
import ZeroMQ

/// Starts, reloads, and stops what turns published verdicts into incidents and notifications.
struct IncidentService: Sendable {
    let link: IncidentLink
    private let stopLoop: WakeUp
    private let thread: SocketThread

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
        do {
            let link = try IncidentLink(notifier, report)
            link.inputs.put(.verdicts(verdicts))
            thread = try SocketThread(name: "phi-incidents") {
                var loop = IncidentLoop(configuration, pauses: pauses, file: incidents, link, links, stop: stop)
                failure.catching { try loop.run() }
            }
            (self.link, stopLoop) = (link, stop)
        } catch {
            notifier.stop()
            throw error
        }
    }

    func reload(_ configuration: ServiceConfiguration) {
        link.notifier.reload(configuration.notify)
        link.inputs.put(.settings(configuration.incidentsOfDetector))
    }

    /// Open incidents stay open: a detector that stops says nothing about its nodes.
    func stop() {
        stopLoop.signal()
        thread.join()
        link.notifier.stop()
    }
}
