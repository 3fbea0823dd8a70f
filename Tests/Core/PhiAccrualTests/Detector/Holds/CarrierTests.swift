import PhiBinaryCoding
import Testing

@testable import PhiAccrual

@Suite struct `The nodes of a carrier` {
    /// Six nodes in three groups, which have sent a heartbeat each second through one connection.
    private struct Site {
        var detector: Detector
        var events: [Event] = []
        var now = Instant(nanoseconds: 0)
        let keys = (1...6).map { NodeKey(rawValue: $0) }
        let relay = CarrierConnection(
            id: 1, carrier: Carrier(keyName: nil, address: "10.0.0.5"), since: Instant(nanoseconds: 0))

        init(hold: HoldRule? = HoldRule()) throws {
            var configuration = Detector.Configuration(levels: Level.standard, model: .adaptive())
            configuration.rules.all.hold = hold
            detector = Detector(configuration)
            for key in keys {
                let node = try NodeIdentity(group: "group-\(key.rawValue % 3)", name: "node-\(key.rawValue)")
                detector.announce(node, key: key, at: now, into: &events)
            }
            report(.carried(keys, by: relay))
            run(seconds: 600, hearing: keys)
        }

        mutating func report(_ report: CarrierReport) { detector.apply(.carrier(report, at: now), into: &events) }

        mutating func run(seconds: Int, hearing heard: some Collection<NodeKey> = [NodeKey]()) {
            for _ in 0..<seconds {
                now = now + .seconds(1)
                detector.advanceIdeally(before: now, into: &events)
                let sequence = UInt32(now.nanoseconds / 1_000_000_000)
                for key in heard {
                    let heartbeat = Heartbeat(
                        key: key, incarnation: 1, sequence: sequence, announcedInterval: 1_000_000_000)
                    detector.receive(heartbeat, at: now, into: &events)
                }
            }
        }

        /// For each event about a carrier, whether it says that the carrier is silent.
        var silences: [Bool] {
            events.compactMap { if case .carrier(let change) = $0 { change.isSilent } else { nil } }
        }

        /// For each suspicion of the first level, the carrier that it names.
        var blamed: [Carrier?] {
            events.compactMap { event -> Transition? in
                guard case .transition(let change) = event, change.level == 0, change.to == .suspected else {
                    return nil
                }
                return change
            }.map(\.evidence.carrier)
        }
    }

    @Test(arguments: [false, true]) func `are held in all their groups, and then suspected with its name`(closes: Bool)
        throws
    {
        var site = try Site()
        if closes { site.report(.closed(site.relay.id)) }
        site.run(seconds: 30)
        #expect(site.blamed.isEmpty && site.detector.heldGroups == ["group-0", "group-1", "group-2"])
        site.run(seconds: 15)
        #expect(site.blamed == Array(repeating: site.relay.carrier, count: 6) && site.detector.heldGroups.isEmpty)
    }

    @Test func `are suspected with its name at once if holds are off`() throws {
        var site = try Site(hold: nil)
        site.run(seconds: 15)
        #expect(site.blamed == Array(repeating: site.relay.carrier, count: 6))
    }

    @Test func `are suspected without its name while one of them is heard`() throws {
        var site = try Site()
        site.run(seconds: 45, hearing: site.keys.prefix(1))
        #expect(site.blamed == Array(repeating: nil, count: 5))
    }

    @Test(arguments: [false, true])
    func `stay cut off if others return through an older connection, and not through a new one`(isNew: Bool) throws {
        var site = try Site()
        site.report(.closed(site.relay.id))
        site.run(seconds: 10)
        var other = site.relay
        other.id = 2
        if isNew { other.since = site.now }
        site.run(seconds: 1, hearing: site.keys.prefix(3))
        site.report(.carried(Array(site.keys.prefix(3)), by: other))
        site.run(seconds: 45, hearing: site.keys.prefix(3))
        #expect(site.blamed == Array(repeating: isNew ? nil : site.relay.carrier, count: 3))
    }

    @Test(arguments: [2, 3]) func `are held only if they are three, even if one has died before`(count: Int) throws {
        var site = try Site()
        site.report(.direct(Array(site.keys.dropFirst(count))))
        site.run(seconds: 60, hearing: site.keys.filter { $0 != site.keys[2] })
        site.run(seconds: 45, hearing: site.keys.dropFirst(3))
        let named = count == 3 ? site.relay.carrier : nil
        #expect(site.blamed == [nil, named, named])
    }

    @Test func `tell their carrier from another one at the same address`() throws {
        var site = try Site()
        var other = site.relay
        other.id = 2
        site.report(.carried(Array(site.keys.suffix(3)), by: other))
        site.run(seconds: 45, hearing: site.keys.suffix(3))
        site.run(seconds: 45)
        let names = ["relay or prober at 10.0.0.5 (for group-0/node-3 and others)", "relay or prober at 10.0.0.5"]
        #expect(site.blamed.map { $0?.description } == names.flatMap { Array(repeating: $0, count: 3) })
    }

    @Test(arguments: [HoldRule(), nil]) func `show that it is silent, until anything arrives through it`(
        hold: HoldRule?
    )
        throws
    {
        var site = try Site(hold: hold)
        site.run(seconds: 45)
        #expect(site.silences == [true] && site.detector.silentCarriers == [site.relay.carrier])
        site.report(.active(site.relay.id))
        site.run(seconds: 600)
        #expect(site.silences == [true, false] && site.detector.silentCarriers.isEmpty)
    }

    @Test(arguments: ["10.0.0.5", "10.0.0.6"])
    func `are cleared by a new connection with other nodes only if it has the name of their carrier`(address: String)
        throws
    {
        var site = try Site()
        site.report(.closed(site.relay.id))
        site.run(seconds: 45)
        let next = CarrierConnection(id: 2, carrier: Carrier(keyName: nil, address: address), since: site.now)
        site.report(.carried([NodeKey(rawValue: 7)], by: next))
        #expect(site.silences == (next.carrier == site.relay.carrier ? [true, false] : [true]))
    }

    @Test func `have the same events after a checkpoint in their hold`() throws {
        var site = try Site()
        site.run(seconds: 20)
        var writer = BinaryWriter()
        site.detector.write(to: &writer)
        var reader = BinaryReader(writer.bytes)
        var copy = site
        copy.detector = try Detector(model: .adaptive(), from: &reader)
        #expect(reader.isAtEnd && copy.detector.inspector.heldCarriers.map(\.carrier) == [site.relay.carrier])
        site.run(seconds: 60)
        copy.run(seconds: 60)
        #expect(copy.events == site.events)
    }
}
