import PhiAccrual
import PhiPlatform
import PhiProbes

// Targets that are written as URLs. A header or a URL may hold a secret, so no message repeats one.

extension ProbeReader {
    private static let keysOfAnyURL = ["url", "node", "group", "labels", "every", "timeout", "failure_threshold"]
    private static let keysOfHTTP = ["expect", "status", "follow_redirects", "headers", "verify", "ca_file"]
    private static let keysOfTCP = ["expect", "send"]
    static let urlKeys = keysOfAnyURL + keysOfHTTP + ["send"]

    private static let periods = Duration.milliseconds(10)...Duration.seconds(86_400)

    /// The target of a URL, with the settings of its item. It has the default name, and no labels.
    /// - Parameter item: A mapping, or the text that has the URL.
    mutating func target(at url: String, in item: RawValue) -> ProbeTarget? {
        guard !url.contains(where: \.isWhitespace) else {
            report(
                item.location,
                "a URL has no spaces: write %20, or put settings into a file, as in {url: URL, every: 5s}")
            return nil
        }
        var target: ProbeTarget
        do { target = try ProbeTarget(url: url, group: "probes") } catch {
            report(item.location, "\(error)")
            return nil
        }
        target.probe.period = duration(item["every"], "every") ?? target.probe.period
        target.probe.timeout = duration(item["timeout"], "timeout") ?? target.probe.timeout
        if let count = number(item["failure_threshold"], "failure_threshold", in: 1...Int(Int32.max)) {
            target.probe.failureThreshold = count
        }
        switch target.probe.check {
        case .http(let check):
            refuseKeys(of: item, except: Self.keysOfHTTP, for: "http")
            target.probe.check = .http(completing(check, from: item))
        case .tcp(var check):
            refuseKeys(of: item, except: Self.keysOfTCP, for: "tcp")
            guard readDialogue(in: item, of: "the target", into: &check) else { return nil }
            target.probe.check = .tcp(check)
        case .grpc, .exec: refuseKeys(of: item, except: [], for: "grpc")
        }
        return target
    }

    private mutating func refuseKeys(of item: RawValue, except fitting: [String], for scheme: String) {
        for entry in item.entries ?? []
        where Self.urlKeys.contains(entry.key) && !(Self.keysOfAnyURL + fitting).contains(entry.key) {
            report(entry.location, "\"\(entry.key)\" has no effect on a probe by \(scheme): remove it")
        }
    }

    private mutating func duration(_ value: RawValue?, _ key: String) -> Duration? {
        guard let value, let text = text(value, "\"\(key)\"") else { return nil }
        if let duration = try? Duration(parsing: text.trimmedSetting), Self.periods.contains(duration) {
            return duration
        }
        report(value.location, "\"\(key)\" must be a duration from 10ms to 1d, such as 5s, found \(value.kind)")
        return nil
    }

    private mutating func completing(_ plain: HTTPCheck, from item: RawValue) -> HTTPCheck {
        var check = plain
        check.verifies = flag(item["verify"], "\"verify\"") ?? plain.verifies
        check.headers = headers(item["headers"])
        check.statuses = statuses(item["status"])?.sorted()
        if let follows = flag(item["follow_redirects"], "\"follow_redirects\"") {
            check.redirects = follows ? .all : .stopAtOtherHost
        }
        check.expect = text(item["expect"], "\"expect\"") ?? ""
        if check.expect.utf8.count > Self.maxExpectedBytes {
            report(item.location, "'expect' may have \(Self.maxExpectedBytes) bytes")
        }
        guard let file = item["ca_file"], let written = text(file, "\"ca_file\"") else { return check }
        let path = file.location.input(written.trimmedSetting.expandingHome)
        check.caFile = path
        if !check.verifies {
            report(file.location, "\"ca_file\" has no effect with 'verify: false': remove one of them")
        } else if access(path, R_OK) != 0 {
            let reason = String(cString: strerror(errno)).lowercased()
            report(file.location, "cannot read the ca_file \"\(path.escapingControls)\": \(reason)")
        } else if FileStatus(of: path)?.isRegular == false {
            report(
                file.location,
                "the ca_file \"\(path.escapingControls)\" must be a PEM file, not a directory or a device")
        }
        return check
    }

    /// A list, or a text with commas.
    private mutating func statuses(_ value: RawValue?) -> Set<Int>? {
        guard let value else { return nil }
        let parts = value.string?.split(separator: ",").map {
            RawValue(content: .text(String($0)), location: value.location)
        }
        let items = value.items ?? parts ?? [value]
        if items.isEmpty { report(value.location, "\"status\" lists nothing: write, for example, [200, 401]") }
        var statuses: Set<Int> = []
        for item in items {
            guard let status = item.string.flatMap({ Int($0.trimmedSetting) }), (200...599).contains(status) else {
                report(
                    item.location,
                    "\"status\" must be a list of numbers from 200 to 599, such as [200, 401], found \(item.kind)")
                continue
            }
            statuses.insert(status)
        }
        return statuses
    }

    private mutating func headers(_ value: RawValue?) -> [HTTPCheck.Header] {
        guard let value else { return [] }
        guard let entries = value.entries else {
            report(value.location, "headers must be a mapping such as {Accept: application/json}, found \(value.shape)")
            return []
        }
        return entries.compactMap { entry in
            guard let text = entry.value.string else {
                report(entry.location, "the value of a header must be a text, found \(entry.value.shape)")
                return nil
            }
            return header(name: entry.key, value: text, at: entry.location)
        }
    }
}
