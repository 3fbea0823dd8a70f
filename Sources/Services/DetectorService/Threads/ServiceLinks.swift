import Logging
import PhiAccrual
import PhiEventLoop
import PhiNotifications
import PhiReceivingService
import Synchronization

/// What the threads of a service share: a mailbox and a view for each of the three values, and the doors to the outside.
struct ServiceLinks: Sendable {
    /// To `Detection`.
    let requests: Mailbox<Detection.Input>
    let pings: PingInbox
    let calls: CallInbox
    /// To `Feed`.
    let publisher: Mailbox<Feed.Input>
    /// To `Alerting`.
    let incidents: Mailbox<Alerting.Input>
    /// To the detector's part in its cluster; nil without one.
    let reports: Mailbox<ClusterLink.Report>?
    let detection: Shown<Detection.View>
    let feed: Shown<Feed.View>
    let alerting: Shown<Alerting.View>
    let limits: LimitLedger
    let delivered: DeliveredBytes
    let configuration: ConfigurationWatch
    let surroundings: Surroundings

    var clocks: ServiceClocks { surroundings.clocks }
    var access: AccessControl { surroundings.access }
    var logger: Logger { surroundings.logger }
    var now: Instant { clocks.now }

    /// The view of `Detection`, as it must be understood now.
    var turn: Detection.View { detection.view.asOf(now) }

    func send(_ mail: Mail) {
        for input in mail.detection { requests.put(input) }
        for input in mail.alerting { incidents.put(input) }
        for report in mail.cluster { reports?.put(report) }
        for input in mail.feed { publisher.put(input) }
    }
}

/// The last view of a value. Reading it never waits for the value's thread, so it works while that thread hangs.
final class Shown<View: Sendable>: Sendable {
    private let last: Mutex<View>

    init(_ view: View) { last = Mutex(view) }

    var view: View { last.withLock { $0 } }

    /// The former view is freed outside the lock.
    func show(_ view: View) { _ = last.withLock { exchange(&$0, with: view) } }
}
