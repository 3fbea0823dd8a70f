import PhiAccrual
import PhiConfiguration
import PhiRequests

@testable import WholeServiceTests

extension SimulatedService {
    /// It soon forgets the dead, and keeps only so many events.
    convenience init(keepingEvents capacity: Int, windows: [MaintenanceWindow] = [], at now: Instant) throws {
        var configuration = ServiceConfiguration()
        configuration.model = .adaptive()
        configuration.stated.retention = .seconds(20)
        configuration.limits.events = capacity
        configuration.maintenance = windows
        try self.init(configuration, clock: SimulatedClock(at: now), isPrompt: true)
    }

    /// An operator may name a node that the detector has forgotten, which changes nothing.
    func command(_ request: DetectorRequest, ifItKnows node: NodeIdentity) throws {
        if status(of: node) != nil { try command(request) }
    }
}
