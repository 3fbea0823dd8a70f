import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiAccrual

/// Corrupt values that would cause a trap or an endless loop if accepted. Random damage rarely produces them.
@Suite struct `A stored state is refused` {
    private func expectRefusal<State: BinaryCodable>(
        of state: State, with bytes: some Collection<UInt8>, at offset: Int, replacing count: Int? = nil,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        var writer = BinaryWriter()
        writer.write(state)
        var reader = BinaryReader(writer.bytes)
        _ = try reader.state(State.self)
        var damaged = writer.bytes
        damaged.replaceSubrange(offset..<offset + (count ?? bytes.count), with: bytes)
        var damagedReader = BinaryReader(damaged)
        #expect(throws: CorruptData.self, sourceLocation: sourceLocation) { try damagedReader.state(State.self) }
    }
    private func bytes(of number: Float) -> [UInt8] {
        withUnsafeBytes(of: number.bitPattern.littleEndian) { Array($0) }
    }

    @Test func `if a count would overflow`() throws {
        try expectRefusal(of: LatenessHistogram(), with: bytes(of: 1e38), at: 0)
        try expectRefusal(of: LatenessHistogram(), with: [32], at: 256)  // gaps since the last fading
        try expectRefusal(of: RegularStalls(), with: [0x80], at: 7)  // age
        try expectRefusal(of: BudgetController(), with: bytes(of: -1e30), at: 0)  // debt
    }
    @Test func `if lateness would be divided by zero`() throws {
        try expectRefusal(of: Pace(interval: .seconds(1)), with: bytes(of: 0), at: 4)  // interval
    }
    @Test func `if a number is negative or not finite`() throws {
        for number in [Float.nan, .infinity, -.infinity, -1] {
            try expectRefusal(of: Pace(), with: bytes(of: number), at: 8)
            try expectRefusal(of: LatenessHistogram(), with: bytes(of: number), at: 0)
        }
    }
    @Test func `if a case does not exist`() throws {
        try expectRefusal(of: Contract(), with: [5], at: 17)  // standing
    }

    /// - Parameter change: Makes the hold invalid.
    private func refusal(ofHold change: (inout ActiveHolds.Hold) -> Void) -> CorruptData? {
        var hold = ActiveHolds.Hold(
            scope: nil, began: 0, silentSince: 0, until: .seconds(30), nextCheck: .milliseconds(250), heard: 0,
            sampledNodes: [])
        change(&hold)
        var (policies, writer) = (ActiveHolds(), BinaryWriter())
        policies.begin(hold)
        writer.write(policies)
        var reader = BinaryReader(writer.bytes)
        do throws(CorruptData) { let _: ActiveHolds = try reader.state() } catch { return error }
        return nil
    }
    @Test func `if a hold would be checked forever`() {
        #expect(refusal { _ in } == nil)
        #expect(refusal { $0.nextCheck = $0.until - .hours(1) } == nil)
        let tooLong = CorruptData("suspicions are held for longer than the maximum")
        #expect(refusal { $0.until = .max } == tooLong)
        #expect(refusal { $0.nextCheck = .min } == tooLong)
        #expect(refusal { $0.nextCheck = $0.until - .hours(1) - 1 } == tooLong)
    }
    @Test func `if a hold rule has no limit`() throws {
        try expectRefusal(of: HoldRule(), with: [UInt8](repeating: 0xFF, count: 7) + [0x7F], at: 16)
    }
    @Test func `if two holds cover one group, or a hold and its span disagree`() throws {
        var policies = ActiveHolds()
        let hold = ActiveHolds.Hold(
            scope: nil, began: 0, silentSince: 0, until: 9, nextCheck: 5, heard: 0, sampledNodes: [])
        policies.begin(hold)
        var writer = BinaryWriter()
        writer.write(policies)
        let one = Array(writer.bytes[4..<48])
        try expectRefusal(of: policies, with: [2, 0, 0, 0] + one, at: 0, replacing: 4)
        try expectRefusal(of: policies, with: [0, 0, 0, 0], at: 0, replacing: 48)
        try expectRefusal(of: policies, with: [0, 0, 0, 0], at: 48, replacing: 22)
        try expectRefusal(of: policies, with: [8], at: 48 + 4 + 1 + 8)  // until
    }

    private func refusal(ofSlots count: UInt32, capacity: Int = 1_000_000, _ rest: [UInt8]) -> String? {
        var writer = BinaryWriter()
        Watch(capacity: capacity).detector.write(to: &writer)
        // No slots, no vacant slots, and no members of the unnamed group. The empty table of carriers follows.
        let carriers = Array(writer.bytes.suffix(6))
        let number = (0..<4).map { UInt8(truncatingIfNeeded: count >> (8 * $0)) }
        var reader = BinaryReader(Array(writer.bytes.dropLast(12 + carriers.count)) + number + rest + carriers)
        do throws(CorruptData) { _ = try Detector(model: .normal(), from: &reader) } catch {
            return error.reason
        }
        return nil
    }
    @Test func `if its version is unknown, and says which versions can be read`() {
        var writer = BinaryWriter()
        writer.write("normal/9 node/9")
        let error = #expect(throws: CorruptData.self) {
            var reader = BinaryReader(writer.bytes)
            _ = try Detector(model: .normal(), from: &reader)
        }
        let readable = "\(NormalModel.stateVersion) without a node version, or with node/1 to node/16"
        #expect(error?.reason == "it has version normal/9 node/9, but this program reads \(readable)")
    }
    @Test func `if it claims more slots than there are bytes or capacity for`() {
        let none = [UInt8](repeating: 0, count: 8)
        #expect(refusal(ofSlots: 0, none) == nil)
        #expect(refusal(ofSlots: 2, [0, 0] + [2, 0, 0, 0] + [1, 0, 0, 0, 0, 0, 0, 0] + [0, 0, 0, 0]) == nil)
        for count in [100, 1_000_000, .max] as [UInt32] {
            #expect(
                refusal(ofSlots: count, [UInt8](repeating: 0, count: 493))
                    == "it ends too early: a list in it has fewer than its \(count) elements"
            )
        }
        #expect(
            refusal(ofSlots: 100, capacity: 99, [UInt8](repeating: 0, count: 1000))
                == "it has 100 nodes, more than its maximum of 99")
    }
}
