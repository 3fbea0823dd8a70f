import PhiBasics
import Testing

@testable import HeartbeatPublisher

@Suite struct `The reception of a node` {
    @Test func `has one warning for each outage of three seconds, and none for a shorter one`() {
        for history in 0..<(1 << 12) {
            let isHeard = (0..<12).map { history >> $0 & 1 == 1 }
            var reception = Reception(problem: "unheard", patience: .seconds(3))
            let messages = isHeard.indices.compactMap { second in
                reception.update(isHeard: isHeard[second], at: Instant(nanoseconds: 0) + .seconds(second))
            }
            let outages = isHeard.split(separator: true).filter { $0.count > 3 }
            let expected = outages.flatMap { $0.endIndex == isHeard.endIndex ? [true] : [true, false] }
            #expect(messages.map(\.isWarning) == expected, "\(isHeard)")
        }
    }
}
