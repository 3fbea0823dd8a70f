#if os(Linux)
    import PhiCLinux
#endif

/// Starts a program, which is looked up in PATH, as a process group leader. `input` is its standard input, and `output` takes its
/// output; nil passes on those of this process. No signal is blocked, and SIGTERM, SIGINT, and SIGPIPE are not ignored.
///
/// - Parameters:
///   - arguments: C strings that end with nil, and so does `environment`.
///   - inheritsFiles: Whether it gets our other files that are not marked close-on-exec.
/// - Returns: 0, or the `errno`.
package func spawnGroupLeader(
    _ process: inout pid_t, _ path: String, arguments: [UnsafeMutablePointer<CChar>?],
    environment: [UnsafeMutablePointer<CChar>?], input: Int32?, output: Int32?, errors: Int32?, inheritsFiles: Bool
) -> Int32 {
    #if canImport(Darwin)
        var (actions, attributes): (posix_spawn_file_actions_t?, posix_spawnattr_t?) = (nil, nil)
        let closingOthers = inheritsFiles ? 0 : POSIX_SPAWN_CLOEXEC_DEFAULT
    #else
        var (actions, attributes) = (posix_spawn_file_actions_t(), posix_spawnattr_t())
        let closingOthers: Int32 = 0
    #endif
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    defer {
        posix_spawn_file_actions_destroy(&actions)
        posix_spawnattr_destroy(&attributes)
    }
    posix_spawn_file_actions_adddup2(&actions, input ?? STDIN_FILENO, STDIN_FILENO)
    posix_spawn_file_actions_adddup2(&actions, output ?? STDOUT_FILENO, STDOUT_FILENO)
    posix_spawn_file_actions_adddup2(&actions, errors ?? STDERR_FILENO, STDERR_FILENO)
    #if os(Linux)
        // The sockets of SwiftNIO are not marked close-on-exec.
        if !inheritsFiles { phi_spawn_close_other_files(&actions) }
    #endif
    var (none, defaulted) = (sigset_t(), sigset_t())
    sigemptyset(&none)
    sigemptyset(&defaulted)
    for signal in [SIGTERM, SIGINT, SIGPIPE] { sigaddset(&defaulted, signal) }
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setsigdefault(&attributes, &defaulted)
    posix_spawnattr_setpgroup(&attributes, 0)
    let flags = Int32(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF) | closingOthers
    posix_spawnattr_setflags(&attributes, Int16(flags))
    return posix_spawnp(&process, path, &actions, &attributes, arguments, environment)
}

/// Makes this process the parent of its orphaned descendants, which it must then reap. Only Linux can do that.
package func becomeSubreaper() {
    #if os(Linux)
        phi_become_subreaper()
    #endif
}

/// Waits until a child has ended, and does not reap it. Nil if this process has no child.
package func waitForEndedChild() -> pid_t? {
    var child = siginfo_t()
    while waitid(P_ALL, 0, &child, WEXITED | WNOWAIT) < 0 {
        guard errno == EINTR else { return nil }
    }
    #if canImport(Darwin)
        return child.si_pid
    #elseif canImport(Musl)
        return child.__si_fields.__si_common.__first.__piduid.si_pid
    #else
        return child._sifields._sigchld.si_pid
    #endif
}

/// The file of this program; nil if the system does not say.
package var ownProgramPath: String? {
    var path = [CChar](repeating: 0, count: 4096)
    #if canImport(Darwin)
        let count = Int(proc_pidpath(getpid(), &path, UInt32(path.count)))
    #else
        let count = readlink("/proc/self/exe", &path, path.count)
    #endif
    return count > 0 ? String(validating: path[..<count], as: UTF8.self) : nil
}
