import PhiAccrual
import PhiDetectorService
import PhiEvents
import Testing

@testable import PhiDetectorCluster

@Suite struct `The pings that wait for etcd` {
    private let job: NodeAnnouncement
    private var order = PingOrder(kept: [], firstID: 0)

    init() throws { job = try NodeAnnouncement(identity: NodeIdentity(group: "jobs", name: "backup"), labels: [:]) }

    private mutating func keep(_ report: Ping.Report, run: String? = nil, at milliseconds: Int = 0) {
        let now = Instant(nanoseconds: 0) + .milliseconds(milliseconds)
        var ping = Ping(report, of: job)
        ping.options.runID = run
        var effects = ClusterEffects()
        order.receive(PendingPing(ping, isBroadcast: true), at: now, time: Timestamp(unixNanoseconds: now.nanoseconds))
        order.advance(takesPart: false, to: now, into: &effects)
    }

    @Test mutating func `are bounded, and leave no run open that has ended`() {
        keep(.alive, run: "earlier")
        for run in 0..<300 { for report in [Ping.Report.started, .alive] { keep(report, run: "\(run)") } }
        let kept = order.kept(of: job.identity).map(\.ping)
        let starts = kept.filter { $0.report == .started }.map(\.options.runID)
        #expect(kept.count <= 200 && starts.last == "299")
        #expect(kept.filter { $0.report == .alive }.map(\.options.runID) == ["earlier"] + starts)
    }

    @Test(arguments: [(50, false, 0), (50, true, 1), (2000, false, 1)])
    mutating func `leave out a copy, but not the same report again`(delay: Int, hasFailedBetween: Bool, count: Int) {
        var written = [OrderedPing(id: "a", ping: Ping(.alive, of: job), at: 0, isBroadcast: true)]
        if hasFailedBetween { written.append(OrderedPing(id: "b", ping: Ping(.failed, of: job), at: 1)) }
        let version = KeyVersion(key: "", value: OrderedPing.json(of: written), revision: 1)
        _ = order.receive(version, of: job.identity, time: Timestamp(unixNanoseconds: 1))
        keep(.alive, at: delay)
        #expect(order.kept(of: job.identity).count == count)
    }
}
