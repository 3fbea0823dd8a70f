import Logging
import PhiAccrual
import PhiEventLoop
import PhiNotifications
import PhiReceivingService

/// What the threads of a service share.
struct ServiceLinks: Sendable {
    /// To the detector loop.
    let requests: Mailbox<DetectorLoopInput>
    let pings: PingInbox
    let calls: CallInbox
    /// To the event publisher.
    let publisher: Mailbox<EventPublisherInput>
    /// To the loop of incidents.
    let incidents: Mailbox<IncidentLoop.Input>
    let report: LoopReport
    let limits: LimitLedger
    let delivered: DeliveredBytes
    let access: AccessControl
    let configurationWatch: ConfigurationWatch
    let losses: StoredLosses
    let clocks: ServiceClocks
    let logger: Logger
    let downNodes = DownNodes()

    var now: Instant { clocks.now }
}
