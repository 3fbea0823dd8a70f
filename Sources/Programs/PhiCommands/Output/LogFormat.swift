import Logging
import PhiAccrual
import PhiCommandSupport
import PhiConfiguration
import PhiEventLoop
import PhiEvents

extension LogFormat {
    /// A logger that writes to standard error in this format.
    func logger(label: String, level: Logger.Level = .info) -> Logger {
        Logger(label: label) { _ in LineLog(format: self, logLevel: level) }
    }
}

/// Makes log lines, and passes them to `LogOutput`.
private struct LineLog: LogHandler {
    let format: LogFormat
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.MetadataValue? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { $1 }
        LogOutput.write(line(event.level, "\(event.message)", all)) { count in
            line(
                .warning, "dropped \(counted(count, "log line")), because standard error was not read",
                ["count": "\(count)"])
        }
    }

    private func line(_ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata) -> String {
        let time = Timestamp(unixNanoseconds: WallClock.now).description
        var fields = ServiceManager.keepsLog ? [] : [("time", time)]
        fields += [("level", level.rawValue), ("message", message)]
        fields += metadata.sorted { $0.key < $1.key }.map { ($0.key, "\($0.value)") }
        switch format {
        case .logfmt: return fields.map { "\($0)=\(Self.quoted($1))" }.joined(separator: " ")
        case .json:
            let object = Dictionary(fields) { first, _ in first }
            // Text always has a JSON form.
            let json = (try? WireJSON.encode(object)).map(TerminalSafety.json)
            return json.map { String(decoding: $0, as: UTF8.self) } ?? message
        }
    }

    /// The text, quoted if a `key=value` parser could misread it.
    private static func quoted(_ text: String) -> String {
        let isPlain =
            !text.isEmpty
            && text.unicodeScalars.allSatisfy { $0.value > 32 && $0 != "\"" && $0 != "\\" }
            && TerminalSafety.text(text).count == text.utf8.count
        if isPlain { return text }
        let escaped = text.unicodeScalars.reduce(into: "") { text, scalar in
            switch scalar {
            case "\"": text += "\\\""
            case "\\": text += "\\\\"
            case "\n": text += "\\n"
            default:
                text +=
                    scalar.properties.generalCategory == .control
                    ? "\\u{\(String(scalar.value, radix: 16))}" : String(scalar)
            }
        }
        return "\"\(escaped)\""
    }
}
