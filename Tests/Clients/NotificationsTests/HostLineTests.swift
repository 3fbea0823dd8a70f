import PhiAccrual
import PhiIncidents
import Testing

@testable import PhiNotifications

@Suite struct `The line about a machine in an alert` {
    private let line = "10.0.0.5 still answers."

    @Test(arguments: Receiver.Kind.allCases.filter { $0 != .alive })
    func `causes no further message if it comes late, changes, or goes`(kind: Receiver.Kind) {
        var bench = Bench(kind)
        var incident = Incident.down("a")
        for host in [nil, line, "10.0.0.5 has stopped answering.", nil] {
            incident.host = host
            bench.update(incident)
            bench.run(for: .seconds(100))
        }
        #expect(bench.accepted.flatMap(\.messages).count { !$0.isRepeat } == 1)
    }

    @Test func `follows the first line, which stays as it is`() throws {
        var texts: [Text] = []
        for host in [nil, line] {
            var bench = Bench(.slack)
            bench.update(Incident.down("a").changed { $0.host = host })
            bench.run(for: .seconds(100))
            texts.append(Text(try #require(bench.accepted.first)))
        }
        #expect(texts[1].headline == texts[0].headline && texts[1].title == texts[0].title)
        #expect(texts[1].lines == [Text.Line(line)] + texts[0].lines)
    }
}
