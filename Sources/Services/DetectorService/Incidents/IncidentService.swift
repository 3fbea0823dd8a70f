import Logging
import PhiAccrual
import PhiConfiguration
import PhiDurableFiles
import PhiEventLoop
import PhiEvents
import PhiIncidents
import PhiNotifications
import PhiReceivingService
import PhiZeroMQ

/// Starts, reloads, and stops what turns published verdicts into incidents, notifications, and availability.
struct IncidentService: Sendable {
    let link: IncidentLink
    private let origin: AlertOrigin
    private let cluster: ClusterLink?
    private let downNodes: DownNodes
    private let stopLoop: WakeUp
    private let threads: [SocketThread]

    init(
        _ configuration: ServiceConfiguration, scope ownScope: String, agent: String?, http: HTTPBinding, log: EventLog,
        pauses: [NodeIdentity: Incident.Pause], cluster: ClusterLink?, _ links: ServiceLinks, failure: ThreadFailure
    ) throws {
        let logger = links.logger
        let report = IncidentReport(at: links.now)
        // Beside the state store and not in it: alerts must go on after it was lost, and a write may succeed again.
        let files = configuration.state.map { AlertFiles(incidents: "\($0)/incidents", ledgers: "\($0)/notifications") }
        let stop = try WakeUp()
        let origin = AlertOrigin(
            configuration, ownScope: ownScope, agent: agent, httpAddress: http.address, cluster: cluster)
        let share = cluster.map { cluster -> @Sendable ([UInt8]) -> Void in
            { json in cluster.reports.put(.alerts(json)) }
        }
        let notifier = try Notifier(
            configuration.notify, files: files, share: share, wallClock: links.clocks.wall,
            canJudge: { [clocks = links.clocks] in report.canJudge(in: cluster?.standing, at: clocks.now) },
            log: { sentence, isProblem in logger.log(level: isProblem ? .warning : .info, "\(sentence)") })
        cluster?.receivers.withLock { $0 = notifier.receivers }
        if configuration.provenance.isFileEmpty, notifier.goneReceivers > 0 {
            let gone = counted(notifier.goneReceivers, "receiver")
            let warning =
                "the configuration file is empty, and the receivers that the detector had are gone (\(gone)): "
                + "restore the file, and reload the detector"
            logger.warning("\(warning)")
            links.downNodes.goneReceivers.withLock { $0 = warning }
        }
        let restored = AvailabilityLoop.Restored(pauses: pauses.mapValues(\.until.unixNanoseconds))
        var threads: [SocketThread] = []
        do {
            let link = try IncidentLink(notifier, report, inputs: links.incidents)
            let host = DetectorIncidentHost(
                link: link, links: links, firstLevel: configuration.levels[0].name, origin: origin, cluster: cluster)
            let time = Timestamp(unixNanoseconds: links.clocks.wall())
            if cluster == nil { link.put(snapshotOf: log, firstLevel: host.firstLevel, at: time) }
            link.put(.pauses(pauses, time))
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
        self.origin = origin
        self.cluster = cluster
        self.threads = threads
        downNodes = links.downNodes
        stopLoop = stop
        notifier.setOrigin(origin.present)
    }

    func reload(_ configuration: ServiceConfiguration) {
        origin.configuration.withLock { $0 = configuration }
        link.notifier.setOrigin(origin.present)
        link.notifier.reload(configuration.notify)
        if !configuration.provenance.isFileEmpty { downNodes.goneReceivers.withLock { $0 = nil } }
        if let cluster {
            cluster.reports.put(.settings(configuration.incidents))
        } else {
            link.put(.settings(configuration.incidentsOfDetector))
        }
        link.availability.inputs.put(.alertRule(AlertRule(configuration)))
    }

    /// Open incidents stay open: a detector that stops says nothing about its nodes.
    func stop() {
        stopLoop.signal()
        for thread in threads { thread.join() }
        link.notifier.stop()
    }
}
