import PhiArrivals

/// What the name of a column suggests. Its contents decide whether that is so.
///
/// A name consists of words, whatever separates them: `recv_ms`, `Time (ms)`, `timestampMs`, and `host.name` have two.
struct ColumnName {
    /// How strongly a name suggests a meaning.
    enum Hint: Comparable {
        /// It suggests another one.
        case against
        case none
        case weak
        case plain
    }

    let words: [String]
    /// The metric of a series such as `up{instance="web"}`. Its labels say nothing about the cells.
    let metric: Substring?

    init(_ text: String) {
        var words: [String] = []
        var last = Kind(of: " ")
        let name = text.prefix(256).prefix { $0 != "{" }
        metric = text.last == "}" && text.contains("=") ? name : nil
        for character in metric ?? text.prefix(256) {
            let kind = Kind(of: character)
            defer { last = kind }
            guard kind.isLetter || kind.isNumber else { continue }
            let continues =
                (last.isLetter && kind.isLetter && !(last.isLowercase && kind.isUppercase))
                || (last.isNumber && kind.isNumber)
            if !continues { words.append("") }
            words[words.count - 1].append(character)
        }
        self.words = words.flatMap { Self.parts(of: $0.mayHaveUppercase ? $0.lowercased() : $0) }
    }

    /// Splits a word such as `deviceid` or `timems`.
    private static func parts(of word: String) -> [String] {
        guard word.utf8.count <= maxCompoundLength, !word.isNumeral, !known.contains(word) else { return [word] }
        for length in stride(from: min(word.count - 2, 12), through: 2, by: -1) {
            let first = String(word.prefix(length))
            guard known.contains(first), case let second = String(word.dropFirst(length)), known.contains(second) else {
                continue
            }
            return [first, second]
        }
        return [word]
    }

    /// Whether the name is empty or a number, as without a header.
    var isAnonymous: Bool { words.allSatisfy(\.isNumeral) && words.count <= 1 }

    /// That of a short name. A title such as “One every 100 ms” has none.
    var unit: TimeUnit? {
        guard words.count <= 6, let index = words.lastIndex(where: { Self.units[$0] != nil }) else { return nil }
        let unit = Self.units[words[index]]
        guard index == 0 || !words[index - 1].isNumeral || words[index - 1] == "1970" || words.count == 3 else {
            return nil
        }
        // `min` may be a minimum, and `d` or `h` a part of a pattern.
        return index > 0 || words[index].count > 3 || unit != .minutes ? unit : nil
    }
    /// The unit, if it may have the rest of a second. A column `ms` is more likely a round trip.
    var fractionOfSecond: TimeUnit? {
        guard let last = words.last, last.count > 2, !has(Self.durations), let unit = Self.units[last] else {
            return nil
        }
        return [.milliseconds, .microseconds, .nanoseconds].contains(unit) ? unit : nil
    }
    var isUnit: Bool { words.count == 1 && unit != nil }

    /// `plain` if it says nothing but that it is a time.
    var time: Hint {
        guard !has(Self.durations) else { return .against }
        let isTime = words.contains { Self.times.contains($0) || $0.hasSuffix("time") || $0.hasSuffix("stamp") }
        guard isTime || isArrival || isSending || isUnit || has(Self.counted) else { return .none }
        let isPure = words.allSatisfy { word in
            word.isNumeral || Self.units[word] != nil || Self.timeFillers.contains(word) || Self.times.contains(word)
                || Self.arrivals.contains(word) || Self.sendings.contains(word)
        }
        return isPure && !isUnit ? .plain : isTime || isUnit || has(Self.counted) ? .weak : .none
    }
    var isArrival: Bool { has(Self.arrivals) }
    var isSending: Bool { has(Self.sendings) && !isArrival }

    var node: Hint {
        guard !has(Self.destinations), metric == nil else { return .against }
        let named = words.filter { !$0.isNumeral }
        guard let last = named.last else { return .none }
        if Self.nodes.contains(last) { return .plain }
        let qualifier = named.dropLast().last
        if Self.labels.contains(last) || Self.numbers.contains(last) {
            if let qualifier, Self.nodes.contains(qualifier) { return .plain }
            // On a bus, the identifier of a message stands for its sender.
            if let qualifier, Self.others.contains(qualifier), qualifier != "message", qualifier != "msg" {
                return .against
            }
            if Self.labels.contains(last) { return .weak }
        }
        return Self.others.contains(last) || isStatus || has(Self.roundTrips) || unit != nil ? .against : .none
    }

    /// Whether it is like `node`, `hostname`, or `host.id`.
    var isPlainlyNodes: Bool {
        let rest = words.filter { !Self.labels.contains($0) }
        return rest.count == 1 && ["node", "nodes", "host", "hosts", "hostname"].contains(rest[0])
    }
    var isPosition: Bool { has(Self.positions) && metric == nil }

    /// Whether it is what a check was sent to.
    var isDestination: Bool { has(Self.destinations) && !has(Self.relays) && !lastWord(in: Self.others) }

    var sequence: Hint {
        if words.contains(where: { $0.hasPrefix("seq") || $0 == "fcnt" }) { return .plain }
        guard let last = words.last else { return .none }
        return Self.numbers.contains(last) || Self.counters.contains(last) || isRowNumber ? .weak : .none
    }
    /// Whether it is what programs call the number of a row.
    var isRowNumber: Bool { words.allSatisfy { Self.rowNumbers.contains($0) || $0.isNumeral } }

    var isStatus: Bool {
        // An `area_code` is none.
        guard words.last != "code" else { return words.dropLast().last.map(Self.codes.contains) ?? true }
        // Whatever is `up` or `reachable` was checked, but a `battery_ok` is about something else than the check.
        let namesCheck = words.dropLast().allSatisfy { Self.checks.contains($0) || Self.nodes.contains($0) }
        let isOfCheck = namesCheck || !lastWord(in: Self.qualities)
        return lastWord(in: Self.statuses) || (isSuccess || isFailure) && isOfCheck || isLoss
    }
    /// Whether it may be the state of a device, which is alive in each of its states.
    var isState: Bool { words.last == "state" }
    /// Whether it names a way of working, as `mode` and `firmware` do, and not how well something works.
    var isChoice: Bool { lastWord(in: Self.choices) }
    /// Whether it is the text of an entry in a log.
    var isMessage: Bool { lastWord(in: Self.messages) }
    /// Whether it is a share of lost packets.
    var isLoss: Bool { words.contains("loss") }
    /// Whether true means that a check succeeded, as for `up`.
    var isSuccess: Bool { lastWord(in: Self.successes) }
    /// Whether true means that a check failed, as for `lost`.
    var isFailure: Bool {
        words.count <= 2 && (lastWord(in: Self.failures) || (has(Self.failures) && lastWord(in: Self.explanations)))
    }
    /// Whether it is a time that only an answer has.
    var isRoundTrip: Bool { has(Self.roundTrips) && !isStatus && sequence == .none && node != .plain }

    private func has(_ set: Set<String>) -> Bool { words.contains(where: set.contains) }
    private func lastWord(in set: Set<String>) -> Bool { words.last.map(set.contains) ?? false }

    // MARK: Words

    static func set(_ words: String) -> Set<String> { Set(words.split(separator: " ").map(String.init)) }

    static let partsOfTime = [
        "year yyyy yr", "month mon mo", "day dd", "hour hours hh hr", "minute minutes min", "second seconds sec ss",
    ].map(set)

    private static let times = set(
        "time times timestamp timestamps stamp stamps ts t at date datetime epoch unix utc clock when zeit uhrzeit "
            + "zeitstempel zeitpunkt datum fecha hora heure temps horodatage tiempo tempo tijd czas время 时间 時間 時刻")
    private static let arrivals = set(
        "arrival arrivals arrive arrived recv rcv rcvd receive received reception receipt rx ingest ingested ingestion")
    private static let sendings = set(
        "sent send sending tx transmit transmitted origin originate pub publish published")
    private static let timeFillers = set(
        "in since start of the local relative rel elapsed offset monotonic sys system frame packet event log field header "
            + "iso gmt wall real capture sample")
    private static let counted = set("uptime elapsed")
    private static let durations = set(
        "rtt latency delay duration delta diff interval gap period timeout response jitter ttl timezone trip")
    private static let roundTrips = set("rtt latency response ping trip")
    private static let units: [String: TimeUnit] = [
        TimeUnit.seconds: "s sec secs second seconds sek sekunden", .minutes: "min mins minutes", .hours: "hours",
        .milliseconds: "ms msec msecs milli millis millisec millisecond milliseconds",
        .microseconds: "us µs μs usec usecs micro micros microsec microsecond microseconds",
        .nanoseconds: "ns nsec nsecs nano nanos nanosec nanosecond nanoseconds",
    ].reduce(into: [:]) { units, entry in for word in set(entry.value) { units[word] = entry.key } }

    private static let nodes = set(
        "node nodes host hosts hostname device dev sensor pod instance machine computer server sender source src client "
            + "station agent peer member worker container service monitor target endpoint url mac ip addr address eui "
            + "imei serial topic entity vehicle beacon mote robot publisher gerät geraet knoten rechner dispositivo "
            + "appareil nodo 设备")
    private static let labels = set("id name key uuid guid identifier label tag")
    private static let destinations = set("dst dest destination to").union(relays)
    private static let relays = set("receiver gateway gw")
    private static let others = set(
        "value values val level type kind message msg payload data protocol info namespace job region group port length "
            + "len size bytes version unit units measurement field metric event reason comment note request session "
            + "trace method count rssi snr table code")

    private static let positions = set(
        "lat latitude lon lng long longitude alt altitude elevation x y z position pos dist distance speed heading")
    private static let numbers = set("number no nr num")
    private static let counters = set("counter count cnt sn n i beat heartbeat tick packet pkt")
    private static let rowNumbers = set("id index idx row line frame no nr unnamed")

    private static let statuses = set(
        "status state result outcome health code zustand estado estatus situación situação état etat statut stato статус 状态"
    )
    private static let codes = set("status state result response resp http exit return error err health")
    private static let checks = set(
        "is was has last check probe ping request response packet packets http tcp icmp connection link network internet "
            + "site health status test run job scrape")
    private static let qualities = set("ok available passed error lost timeout")
    private static let choices = set("mode modus modo profile preset program version firmware")
    private static let messages = set("message msg log text line raw body")
    private static let explanations = set("message msg text reason description")
    private static let successes = set(
        "up ok success successful succeeded alive reachable healthy online available connected passed")
    private static let failures = set("down failed failure error lost timeout unreachable offline")

    private static let known = [
        times, arrivals, sendings, durations, nodes, labels, destinations, numbers, statuses, set("seq count item"),
    ].reduce(Set(units.keys)) { $0.union($1) }
    private static let maxCompoundLength = 2 * (known.map(\.utf8.count).max() ?? 0)  // bytes
}

/// What a character is in a word. The search for a header asks it of many cells, and Unicode's tables are slow.
private struct Kind {
    var isLetter = false, isNumber = false, isLowercase = false, isUppercase = false

    init(of character: Character) {
        if let byte = character.asciiValue {
            (isLowercase, isUppercase) = ((0x61...0x7A).contains(byte), (0x41...0x5A).contains(byte))
            (isLetter, isNumber) = (isLowercase || isUppercase, byte.isDecimalDigit)
        } else {
            (isLetter, isNumber) = (character.isLetter, character.isNumber)
            if isLetter { (isLowercase, isUppercase) = (character.isLowercase, character.isUppercase) }
        }
    }
}

extension String {
    fileprivate var isNumeral: Bool { allSatisfy { Kind(of: $0).isNumber } }
    fileprivate var mayHaveUppercase: Bool { utf8.contains { (0x41...0x5A).contains($0) || $0 > 0x7F } }
}
