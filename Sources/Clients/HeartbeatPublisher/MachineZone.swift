import PhiBasics
import PhiPlatform

/// A time zone as this machine understands it, and so as its cron reads a schedule.
///
/// A name is not enough. The detector may lack it, and in a container, the host's zone is often mounted over the file of another name.
package struct MachineZone {
    /// Such as `Europe/Berlin`, or else an offset such as `+01:00`.
    package let name: String
    /// In the notation of POSIX; nil if the name is all that is known.
    package let rule: String?

    /// The zone that the C library uses. Source: tzset(3).
    package static var current: MachineZone {
        let setting = getenv("TZ").map { String(String(cString: $0).trimmingPrefix(":")) } ?? localFile
        let path = setting.hasPrefix("/") ? setting : "\(environmentValue("TZDIR") ?? "/usr/share/zoneinfo")/\(setting)"
        guard let rule = ZoneDirectory.rule(inFile: path) else {
            return MachineZone(name: presentOffset, rule: setting.contains(",") ? setting : nil)
        }
        return MachineZone(name: region(in: setting == localFile ? linkedZone : setting) ?? presentOffset, rule: rule)
    }

    /// The zone in which cron reads a schedule. Source: crontab(5) of cronie.
    package static var ofCron: MachineZone { environmentValue("CRON_TZ").flatMap(named) ?? current }

    /// Nil if this machine knows that there is no such zone.
    package static func named(_ name: String) -> MachineZone? {
        if name.lowercased() == "local" { return current }
        if isOffset(name) { return MachineZone(name: name, rule: nil) }
        if let file = ZoneDirectory.file(named: name) {
            return MachineZone(name: file.name, rule: ZoneDirectory.rule(inFile: file.path))
        }
        // Without a database, only the detector can tell.
        return ZoneDirectory.path == nil && name.contains("/") ? MachineZone(name: name, rule: nil) : nil
    }

    private static let localFile = "/etc/localtime"

    /// The region that a value of `TZ` or the path of a zone's file names; nil if the C library would not find it.
    static func region(in setting: String) -> String? {
        let name = String(setting.split(separator: "zoneinfo/").last?.trimmingPrefix(":") ?? "")
        // The C library, and so cron, knows a zone only by its exact spelling.
        return name.contains("/") && ZoneDirectory.file(named: name)?.name == name ? name : nil
    }

    private static func isOffset(_ name: String) -> Bool {
        name.uppercased().wholeMatch(of: /Z|UTC|GMT|(UTC|GMT)?[+-](0?[0-9]|1[0-4])(:?[0-5][0-9])?/) != nil
    }

    private static var linkedZone: String {
        var path = [UInt8](repeating: 0, count: 1024)
        let length = path.withUnsafeMutableBytes { bytes in
            bytes.baseAddress.map { readlink(localFile, $0.assumingMemoryBound(to: CChar.self), bytes.count) }
        }
        return String(decoding: path.prefix(max(0, length ?? 0)), as: UTF8.self)
    }

    private static var presentOffset: String {
        var now = time(nil)
        var parts = tm()
        localtime_r(&now, &parts)
        return CivilZone.name(ofOffset: Int64(parts.tm_gmtoff))
    }
}
