import PhiAccrual
import PhiDurableFiles

/// The text formats that Prometheus scrapes.
///
/// Sources: Prometheus, “Exposition formats”, version 0.0.4; OpenMetrics 1.0.0, “Text format”.
enum ExpositionFormat: Sendable {
    case text, openMetrics

    /// The format that an `Accept` header prefers (RFC 9110, section 12.5.1).
    init(accepting header: String?) {
        let ranges = (header ?? "").lowercased().filter { !$0.isWhitespace }.split(separator: ",").map {
            $0.split(separator: ";")
        }
        func weight(of type: Substring) -> Double {
            ranges.filter { $0.first == type }.map {
                $0.first { $0.hasPrefix("q=") }.flatMap { Double($0.dropFirst(2)) } ?? 1
            }.max() ?? 0
        }
        let wanted = weight(of: "application/openmetrics-text")
        self = wanted > 0 && wanted >= weight(of: "text/plain") ? .openMetrics : .text
    }

    var contentType: String {
        self == .text
            ? "text/plain; version=0.0.4; charset=utf-8" : "application/openmetrics-text; version=1.0.0; charset=utf-8"
    }
}

/// Metrics as text. Each family is declared, and its samples follow.
struct Exposition {
    typealias Labels = KeyValuePairs<String, String>

    private let format: ExpositionFormat
    private var text = ""
    /// Of the samples of the present family.
    private var name = ""

    init(_ format: ExpositionFormat) { self.format = format }

    var finished: String { format == .openMetrics ? text + "# EOF\n" : text }

    // MARK: Families

    /// - Parameter name: Ends with `_total`.
    mutating func counter(_ name: String, _ help: String) {
        declare(format == .openMetrics ? String(name.dropLast("_total".count)) : name, "counter", help)
        self.name = name
    }
    mutating func gauge(_ name: String, _ help: String) { declare(name, "gauge", help) }
    mutating func histogram(_ name: String, _ help: String) { declare(name, "histogram", help) }

    private mutating func declare(_ name: String, _ type: String, _ help: String) {
        self.name = name
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(type)\n"
    }

    // MARK: Samples

    /// An unknown value has no sample.
    mutating func add(_ value: Double?, _ labels: Labels = [:]) {
        guard let value, !value.isNaN else { return }
        line(value.isFinite ? "\(value)" : value > 0 ? "+Inf" : "-Inf", labels)
    }
    mutating func add(_ count: (some BinaryInteger)?, _ labels: Labels = [:]) {
        if let count { line("\(count)", labels) }
    }
    mutating func add(_ isTrue: Bool, _ labels: Labels = [:]) { line(isTrue ? "1" : "0", labels) }

    /// A sample with the value 1.
    /// - Parameter foreign: Labels whose names a node has chosen.
    mutating func addInfo(_ labels: Labels, foreign: [String: String]) {
        line("1", Array(labels) + Self.withValidNames(foreign).sorted { $0.key < $1.key })
    }

    /// Prometheus refuses a whole scrape for one name that is invalid, or that a sample has twice. Each name gets the prefix
    /// `label_`, and `_` for each invalid character. Of names that become equal, the changed ones also get a hash.
    private static func withValidNames(_ labels: [String: String]) -> [String: String] {
        func validName(_ name: String) -> String {
            let characters = name.unicodeScalars.map { Character($0) }
            return String(characters.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" })
        }
        let namesakes = Dictionary(grouping: labels.keys, by: validName)
        var valid: [String: String] = [:]
        for (name, value) in labels.sorted(by: { $0.key < $1.key }) {
            let plain = validName(name)
            let needsHash = name != plain && namesakes[plain]?.count != 1
            let suffix = needsHash ? "_\(fingerprint([name]).prefix(6))" : ""
            valid["label_\(plain)\(suffix)"] = value
        }
        return valid
    }

    mutating func add(_ histogram: DurationHistogram, _ labels: Labels = [:]) {
        var count: Int64 = 0
        for bucket in histogram.counts.indices {
            count &+= histogram.counts[bucket]
            let bound =
                bucket < DurationHistogram.bounds.count ? "\(Double(DurationHistogram.bounds[bucket]) / 1e9)" : "+Inf"
            line("\(count)", Array(labels) + [("le", bound)], suffix: "_bucket")
        }
        line("\(histogram.sum / 1e9)", labels, suffix: "_sum")
        line("\(count)", labels, suffix: "_count")
    }

    private mutating func line(_ value: String, _ labels: some Collection<Labels.Element>, suffix: String = "") {
        text += name + suffix
        for (index, label) in labels.enumerated() {
            text += "\(index == 0 ? "{" : ",")\(label.key)=\""
            // By scalar: a quote and a combining mark after it are one character.
            for scalar in label.value.unicodeScalars {
                if scalar == "\"" || scalar == "\\" || scalar == "\n" { text += "\\" }
                text.unicodeScalars.append(scalar == "\n" ? "n" : scalar)
            }
            text += "\""
        }
        text += labels.isEmpty ? " \(value)\n" : "} \(value)\n"
    }
}
