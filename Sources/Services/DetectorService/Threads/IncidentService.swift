import Logging
import PhiAccrual
import PhiConfiguration
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiReceivingService

/// Starts, reloads, and stops the threads that turn published verdicts into incidents, notifications, and availability.
struct IncidentService: Sendable {
    let notifier: Notifier
    let availability: AvailabilityLink
    private let origin: AlertOrigin
    private let cluster: ClusterLink?
    private let links: ServiceLinks
    private let stopLoop: WakeUp
    private let threads: [SocketThread]

    init(
        _ configuration: ServiceConfiguration, origin: AlertOrigin, pauses: [NodeIdentity: Incident.Pause],
        cluster: ClusterLink?, _ links: ServiceLinks, failure: ThreadFailure
    ) throws {
        let files = configuration.alertFiles
        let stop = try WakeUp()
        let availability = try AvailabilityLink()
        let share = cluster.map { cluster -> @Sendable ([UInt8]) -> Void in
            { json in cluster.reports.put(.alerts(json)) }
        }
        let notifier = try Notifier(
            configuration.notify, files: files, share: share, wallClock: links.clocks.wall,
            canJudge: { links.alerting.view.canJudge(in: cluster?.standing, at: links.now) },
            log: { sentence, isProblem in links.logger.log(level: isProblem ? .warning : .info, "\(sentence)") })
        cluster?.note(receivers: notifier.receivers)
        links.configuration.noteGoneReceivers(notifier.goneReceivers)
        let host = DetectorIncidentHost(
            notifier: notifier, origin: origin, losses: StoredLosses(inState: configuration.state), cluster: cluster,
            links: links)
        var threads: [SocketThread] = []
        do {
            threads.append(
                try SocketThread(name: "phi-incidents") {
                    var loop = IncidentLoop(
                        configuration.incidentsOfDetector, as: cluster == nil ? .detector : .memberOfCluster,
                        files: files, inputs: links.incidents, notifier: notifier, host: host,
                        clock: links.clocks.monotonic, stop: stop)
                    failure.catching { try loop.run() }
                })
            threads.append(
                try SocketThread(name: "phi-past") {
                    let past = RecordedPast(configuration, pauses: pauses)
                    var loop = AvailabilityLoop(past, availability, links, stop: stop)
                    failure.catching { try loop.run() }
                })
        } catch {
            stop.signal()
            for thread in threads { thread.join() }
            notifier.stop()
            throw error
        }
        self.notifier = notifier
        self.availability = availability
        self.origin = origin
        self.cluster = cluster
        self.links = links
        self.threads = threads
        stopLoop = stop
        notifier.setOrigin(origin.present(under: configuration, in: cluster?.status))
    }

    func reload(_ configuration: ServiceConfiguration) {
        notifier.setOrigin(origin.present(under: configuration, in: cluster?.status))
        notifier.reload(configuration.notify)
        availability.inputs.put(.alertRule(AlertRule(configuration)))
    }

    /// Open incidents stay open: a detector that stops says nothing about its nodes.
    func stop() {
        stopLoop.signal()
        for thread in threads { thread.join() }
        notifier.stop()
    }
}

extension ServiceConfiguration {
    /// They are beside the state store and not in it: alerts must go on after it was lost, and a write may succeed again.
    var alertFiles: AlertFiles? {
        state.map { AlertFiles(incidents: "\($0)/incidents", ledgers: "\($0)/notifications") }
    }
}
