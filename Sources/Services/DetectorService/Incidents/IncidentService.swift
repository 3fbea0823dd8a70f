import DurableFiles
import EventLoop
import HeartbeatProtocol
import Incidents
import Logging
import Notifications
import PhiAccrual
import PhiConfiguration
import ReceivingService
import ZeroMQ

/// Starts, reloads, and stops what turns published verdicts into incidents, notifications, and availability.
struct IncidentService: Sendable {
    let link: IncidentLink
    /// The scope of alerts unless the configuration names one.
    private let ownScope: String
    /// Where the detector serves the live page.
    private let httpAddress: String?
    private let stopLoop: WakeUp
    private let threads: [SocketThread]

    init(
        _ configuration: ServiceConfiguration, scope ownScope: String, http: HTTPBinding, log: EventLog,
        labels: NodeLabels,
        pauses: [NodeIdentity: Incident.Pause], _ links: ServiceLinks, failure: ThreadFailure
    ) throws {
        let logger = links.logger
        let report = IncidentReport(at: links.now)
        // Beside the state store and not in it: alerts must go on after it was lost, and a write may succeed again.
        let files = configuration.state.map { AlertFiles(incidents: "\($0)/incidents", ledgers: "\($0)/notifications") }
        let stop = try WakeUp()
        let notifier = try Notifier(
            configuration.notify, files: files,
            canJudge: { [clocks = links.clocks] in report.canJudge(at: clocks.now) },
            log: { sentence, isProblem in logger.log(level: isProblem ? .warning : .info, "\(sentence)") })
        let restored = AvailabilityLoop.Restored(labels: labels, pauses: pauses.mapValues(\.until.unixNanoseconds))
        var threads: [SocketThread] = []
        do {
            let link = try IncidentLink(notifier, report)
            let host = DetectorIncidentHost(link: link, links: links, firstLevel: configuration.levels[0].name)
            link.put(.snapshot(VerdictSnapshot(of: log, firstLevel: host.firstLevel, labels: labels)))
            link.put(.pauses(pauses, Timestamp(unixNanoseconds: links.clocks.wall())))
            threads.append(
                try SocketThread(name: "phi-incidents") {
                    var loop = IncidentLoop(
                        configuration.incidentsOfDetector, files: files, inputs: link.inputs, notifier: notifier,
                        host: host, clock: links.clocks.monotonic, stop: stop)
                    failure.catching { try loop.run() }
                })
            threads.append(
                try SocketThread(name: "phi-past") {
                    var loop = AvailabilityLoop(configuration, restored, link.availability, links, stop: stop)
                    failure.catching { try loop.run() }
                })
            self.link = link
        } catch {
            stop.signal()
            for thread in threads { thread.join() }
            notifier.stop()
            throw error
        }
        self.ownScope = ownScope
        httpAddress = http.address
        self.threads = threads
        stopLoop = stop
        setOrigin(configuration)
    }

    func reload(_ configuration: ServiceConfiguration) {
        setOrigin(configuration)
        link.notifier.reload(configuration.notify)
        link.put(.settings(configuration.incidentsOfDetector))
        link.availability.inputs.put(.alertRule(AlertRule(configuration)))
    }

    /// Shards often share one configuration file, so a name from the file gets the shard too.
    private func setOrigin(_ configuration: ServiceConfiguration) {
        let shard = configuration.shard
        let name = configuration.incidents.scope ?? ownScope
        let scope = shard == .whole ? name : "\(name)-shard-\(shard.number)-of-\(shard.count)"
        link.notifier.setOrigin(Origin(scope: scope, page: configuration.externalURL.resolved(servingAt: httpAddress)))
    }

    /// Open incidents stay open: a detector that stops says nothing about its nodes.
    func stop() {
        stopLoop.signal()
        for thread in threads { thread.join() }
        link.notifier.stop()
    }
}
