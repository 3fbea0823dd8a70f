import PhiAccrual
import PhiClient
import PhiEventLoop
import PhiEvents
import PhiRequests
import PhiTestSupport
import Testing

@testable import PhiDetectorService

@Suite struct `Availability from a state folder` {
    @Test(arguments: ["0.1.0/stopped", "0.1.0/killed", "0.2.0/stopped", "0.2.0/killed"])
    func `has the verdicts of an earlier version, and the hour without a detector as unknown`(name: String) throws {
        let folder = try Folder()
        try Fixture.unpack(name, to: "\(folder.path)/state")
        let events = try Fixture.lines("\(name).events").map { try WireJSON.decode(EventMessage.self, from: $0.utf8) }
        let end = try #require(events.last).place.at
        let shift = end.unixNanoseconds + 3_600_000_000_000 - WallClock.now
        let stage = try Stage(clocks: ServiceClocks(boot: { BootClock.now }, wall: { WallClock.now + shift })) {
            $0.model = .adaptive()
            $0.state = "\(folder.path)/state"
        }
        var client = try ControlClient(endpoint: stage.control)
        var request = AvailabilityRequest()
        request.outages = 100
        let answer: AvailabilityAnswer = try client.request(ControlFrame(.availability(request)), within: testTimeout)
        let suspicions = events.compactMap { event -> Timestamp? in
            guard case .transition(let change) = event, change.level == "suspect", change.to == .suspected else {
                return nil
            }
            // A held silence counts from the node's own deadline.
            let held = Int64(saturating: (change.hold?.heldSeconds ?? 0) * 1e9)
            return Timestamp(unixNanoseconds: change.place.at.unixNanoseconds - held)
        }
        #expect(!suspicions.isEmpty && !answer.isMemoryOnly && answer.knownSince < end)
        let listed = answer.nodes.flatMap { $0.lastOutages ?? [] }.map(\.began).filter { $0 <= end }
        #expect(listed.sorted() == suspicions.sorted())
        #expect(answer.nodes.allSatisfy { $0.seconds.trusted + $0.seconds.suspected < 600 })
        #expect(answer.nodes.contains { $0.seconds.paused > 3590 })
        #expect(answer.nodes.count { $0.seconds.unknown > 3590 } >= 3)
        stage.service.stop()
        withExtendedLifetime(folder) {}
    }
}
