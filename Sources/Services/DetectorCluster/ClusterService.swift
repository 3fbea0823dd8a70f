import DetectorService
import EventLoop
import HeartbeatProtocol
import Logging
import PhiConfiguration
import ReceivingService
import ServiceLifecycle

/// Makes a detector a member of a cluster on etcd. It has its own threads, and no thread of the detector ever waits for them.
package final class ClusterService: Service {
    private let thread: ServiceThread
    private let feed: ServiceThread

    /// Starts. etcd need not be running.
    package init(_ link: ClusterLink, _ configuration: ServiceConfiguration, logger: Logger) throws {
        let stop = try WakeUp()
        if configuration.security.key == nil, configuration.security.listen == nil,
            configuration.cluster.presence != "off"
        {
            logger.warning(
                "without keys, any peer can state the labels of any node, such as its address in the keys of presence")
        }
        feed = try ServiceThread(
            name: "phi-verdicts", owning: CommonFeedRun(link, configuration, stop: stop), until: stop
        ) { try $0.run() }
        thread = try ServiceThread(
            name: "phi-cluster", owning: ClusterRun(link, configuration, logger: logger, stop: stop), until: stop
        ) { try $0.run() }
    }

    /// Runs until the task is cancelled or the service group shuts down, and then leaves the cluster.
    /// - Throws: If the cluster refuses the detector at its start.
    package func run() async throws {
        defer { feed.stop() }
        try await thread.run(stoppingWith: thread.stop)
    }
}
