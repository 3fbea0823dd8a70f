import Platform

/// The time zone of this machine, in which its cron reads a schedule.
package enum MachineZone {
    /// A name such as `Europe/Berlin`, from `TZ` or `/etc/localtime`. If neither has one, the present offset, such as `+01:00`.
    package static var name: String {
        region(in: getenv("TZ").map { String(cString: $0) } ?? linkedZone) ?? presentOffset
    }

    /// The region that a value of `TZ` or the path of a zone's file names; nil if the C library would not find it.
    static func region(in setting: String) -> String? {
        let name = String(setting.split(separator: "zoneinfo/").last?.trimmingPrefix(":") ?? "")
        // The C library, and so cron, knows a zone only by its exact spelling.
        return name.contains("/") && ZoneDirectory.file(named: name)?.name == name ? name : nil
    }

    /// Whether this looks like the name of a region, and the machine's time zone database lacks it.
    package static func isUnknownRegion(_ name: String) -> Bool {
        name.contains("/") && ZoneDirectory.path != nil && ZoneDirectory.file(named: name) == nil
    }

    private static var linkedZone: String {
        var path = [UInt8](repeating: 0, count: 1024)
        let length = path.withUnsafeMutableBytes { bytes in
            bytes.baseAddress.map { readlink("/etc/localtime", $0.assumingMemoryBound(to: CChar.self), bytes.count) }
        }
        return String(decoding: path.prefix(max(0, length ?? 0)), as: UTF8.self)
    }

    private static var presentOffset: String {
        var now = time(nil)
        var parts = tm()
        localtime_r(&now, &parts)
        let minutes = abs(parts.tm_gmtoff) / 60
        func twoDigits(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        return "\(parts.tm_gmtoff < 0 ? "-" : "+")\(twoDigits(minutes / 60)):\(twoDigits(minutes % 60))"
    }
}
