import PhiAccrual
import PhiBinaryCoding
import PhiEvents

extension StoredEvent {
    /// Reads an event as the journal has it up to schema 5.
    init(fromFormerRecord reader: inout BinaryReader) throws(CorruptData) {
        let sequence: UInt64 = try reader.integer()
        guard let topic = FeedTopic(storedLevel: try reader.name(), group: try reader.name(), node: try reader.name())
        else { throw CorruptData("a name of an event has a '/'") }
        let verdict: Verdict? = try reader.optional { reader throws(CorruptData) in
            let text = try reader.text()
            guard let verdict = Verdict(rawValue: text) else { throw CorruptData("unknown verdict \(text)") }
            return verdict
        }
        self.init(
            sequence: sequence, topic: topic, incarnation: try reader.integer(), verdict: verdict,
            at: try reader.integer(), json: Array(try reader.bytes()))
    }
}
