import Logging
import PhiConfiguration
import PhiDetectorService
import PhiEventLoop
import PhiEvents
import PhiReceivingService
import ServiceLifecycle

/// Makes a detector a member of a cluster on etcd. It has its own threads, and no thread of the detector ever waits for them.
package final class ClusterService: Service {
    private let thread: ServiceThread
    private let etcd: ServiceThread
    private let peers: ServiceThread

    /// Starts. etcd need not be running.
    package init(_ link: ClusterLink, _ configuration: ServiceConfiguration, access: AccessControl, logger: Logger)
        throws
    {
        let stop = try WakeUp()
        if configuration.security.key == nil, configuration.security.listen == nil,
            configuration.cluster.presence != "off"
        {
            logger.warning(
                "without keys, any peer can state the labels of any node, such as its address in the keys of presence")
        }
        let files = ClusterFiles(in: configuration.state, logger: logger)
        let identity = ClusterIdentity(
            of: link.status.name, configuration, files.stored, seed: .random(in: .min ... .max))
        let mailboxes = try EtcdRun.Mailboxes(orders: Mailbox(), news: Mailbox())
        let run = EtcdRun(
            name: link.status.detector, identity: identity, access: configuration.cluster.etcd, mailboxes: mailboxes,
            stop: try WakeUp())
        etcd = try ServiceThread(name: "phi-etcd", owning: run, until: run.stop) { $0.run() }
        let peerRun = try PeerRun(name: link.status.detector)
        peers = try ServiceThread(name: "phi-peers", owning: peerRun, until: peerRun.stop) { try $0.run() }
        thread = try ServiceThread(
            name: "phi-cluster",
            owning: ClusterRun(
                link, mailboxes, peerRun, files, configuration, access: access, logger: logger, stop: stop),
            until: stop
        ) { try $0.run() }
    }

    /// Runs until the task is cancelled or the service group shuts down, and then leaves the cluster.
    /// - Throws: If the cluster refuses the detector at its start.
    package func run() async throws {
        defer {
            etcd.stop()
            peers.stop()
        }
        try await thread.run(stoppingWith: thread.stop)
    }
}
