/// The file in which Docker keeps the output of a container. Each object wraps a line of a log.
///
/// ```text
/// {"log":"heartbeat from unit-1 seq=7\n","stream":"stdout","time":"2025-03-17T13:05:07.026Z"}
/// ```
struct ContainerLog: LineFormat {
    private let wrapper = RecordFields()
    private var message = LogMessage()

    var description: FormatDescription {
        FormatDescription(key: "log", title: "log of Docker", mayHaveKinds: !message.hasTopics)
    }

    init?(head: TraceHead, options: TraceOptions) {
        for name: StaticString in ["time", "log", "stream"] { _ = wrapper.column(named: name.bytes) }
        let lines = head.meanings { unwrap($0) ? Array(wrapper[1]) : nil }
        let messages = lines.compactMap(\.self)
        // Further members, as a collector adds them, may name the nodes.
        guard messages.count * 2 > lines.count, wrapper.names.count == 3 else { return nil }
        message = LogMessage(after: messages)
    }

    func read(_ line: UnsafeRawBufferPointer, into fields: RecordFields) -> Record {
        if line.isRemark { return .nothing }
        message.begin(fields)
        guard unwrap(line) else { return .dropped(fields.mayBeTorn ? .incomplete : .unreadable) }
        fields[0] = wrapper[0]
        fields.line = wrapper[1]
        message.read(wrapper[1], isFailure: false, into: fields)
        return .fields
    }

    private func unwrap(_ line: UnsafeRawBufferPointer) -> Bool {
        wrapper.clear()
        return JSONObject.read(line, into: wrapper) && !wrapper[0].isEmpty && !wrapper[2].isEmpty
    }
}
