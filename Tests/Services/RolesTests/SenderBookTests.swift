import Foundation
import PhiAccrual
import PhiEvents
import Testing

@testable import PhiRoles

@Suite struct `The book of senders` {
    @Test(arguments: [0, 1, 1000, 2001]) func `has the same records after a restart`(count: Int) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        var book = SenderBook()
        for number in 0..<count {
            let json = #"{"key":"k\#(number % 3)","keyName":"two\nlines","state":"up"}"#
            let node = try NodeIdentity(group: "web", name: "n\(number)")
            book.noteAdmission(
                of: node, try JSONDecoder().decode(SenderBook.Record.self, from: Data(json.utf8)), isWatched: true)
            if number == 7 { book.note(.down, of: node) }
        }
        try book.write(inState: folder.path)

        var restored = SenderBook()
        try SenderBook.Stored.readPieces(inState: folder.path) { restored.restore($0) }
        #expect(restored.stored.nodes == book.stored.nodes && restored.awaited.count == count)
        #expect(restored.records.count { $0.record.state == .down } == (count > 7 ? 1 : 0))
        for (node, record) in book.records { restored.noteAdmission(of: node, record, isWatched: true) }
        #expect(restored.awaited.isEmpty && restored.revision == 0, "nodes that come as before cause no write")
    }
}
