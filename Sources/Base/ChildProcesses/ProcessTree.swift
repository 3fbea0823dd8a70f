import PhiPlatform
import PhiPlatformFoundation

/// The descendants of this process, also those that have left their process group, as `timeout`, `setsid`, and daemons do.
///
/// It reads `/proc`, and finds none on a system without that. Orphans remain descendants only after `becomeSubreaper`.
enum ProcessTree {
    struct Member {
        let process: pid_t
        let group: pid_t
    }

    /// Parents come before their children. Zombies are left out.
    /// - Parameter excluded: These are left out together with their descendants.
    static func descendants(except excluded: Set<pid_t> = []) -> [Member] {
        // The `/proc` of another namespace has other numbers.
        guard (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self")) == "\(getpid())" else {
            return []
        }
        var children: [pid_t: [Member]] = [:]
        for name in (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? [] {
            guard let process = pid_t(name), !excluded.contains(process),
                let status = readText(of: "/proc/\(name)/stat", size: 512)?.utf8,
                let endOfName = status.lastIndex(of: UInt8(ascii: ")"))
            else { continue }
            // The fields of proc_pid_stat(5), from the third on. A zombie with more than one thread still works.
            let fields = status[endOfName...].dropFirst().split(separator: UInt8(ascii: " ")).map {
                String(decoding: $0, as: UTF8.self)
            }
            guard fields.count > 17, fields[0] != "Z" || fields[17] != "1", let parent = pid_t(fields[1]),
                let group = pid_t(fields[2])
            else { continue }
            children[parent, default: []].append(Member(process: process, group: group))
        }
        var (found, next) = (children.removeValue(forKey: getpid()) ?? [], 0)
        while next < found.count {
            found += children.removeValue(forKey: found[next].process) ?? []
            next += 1
        }
        return found
    }

    /// Sends SIGKILL until none is left, since they may start others meanwhile. It gives up after a second: the signal does not end a
    /// process of another user, or one that hangs in the kernel.
    static func killDescendants(except excluded: Set<pid_t> = []) {
        for _ in 0..<100 {
            let members = descendants(except: excluded)
            if members.isEmpty { return }
            for member in members { kill(member.process, SIGKILL) }
            usleep(10_000)
        }
    }
}
