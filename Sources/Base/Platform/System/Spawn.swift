import PhiCLinux

/// Starts a program, which is looked up in PATH, as a process group leader. `input` is its standard input, and `output` takes its
/// output; nil passes on those of this process. No signal is blocked, and SIGTERM, SIGINT, and SIGPIPE are not ignored.
///
/// - Parameters:
///   - arguments: C strings that end with nil, and so does `environment`.
///   - inheritsFiles: Whether it gets our other files that are not marked close-on-exec.
///   - group: The process group that it joins instead of leading a new one.
/// - Returns: 0, or the `errno`.
package func spawnGroupLeader(
    _ process: inout pid_t, _ path: String, arguments: [UnsafeMutablePointer<CChar>?],
    environment: [UnsafeMutablePointer<CChar>?], input: Int32?, output: Int32?, errors: Int32?, inheritsFiles: Bool,
    group: pid_t = 0
) -> Int32 {
    var (actions, attributes) = (posix_spawn_file_actions_t(), posix_spawnattr_t())
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    defer {
        posix_spawn_file_actions_destroy(&actions)
        posix_spawnattr_destroy(&attributes)
    }
    posix_spawn_file_actions_adddup2(&actions, input ?? STDIN_FILENO, STDIN_FILENO)
    posix_spawn_file_actions_adddup2(&actions, output ?? STDOUT_FILENO, STDOUT_FILENO)
    posix_spawn_file_actions_adddup2(&actions, errors ?? STDERR_FILENO, STDERR_FILENO)
    // The sockets of SwiftNIO are not marked close-on-exec.
    if !inheritsFiles { phi_spawn_close_other_files(&actions) }
    var (none, defaulted) = (sigset_t(), sigset_t())
    sigemptyset(&none)
    sigemptyset(&defaulted)
    for signal in [SIGTERM, SIGINT, SIGPIPE] { sigaddset(&defaulted, signal) }
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setsigdefault(&attributes, &defaulted)
    posix_spawnattr_setpgroup(&attributes, group)
    let flags = Int32(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF)
    posix_spawnattr_setflags(&attributes, Int16(flags))
    return posix_spawnp(&process, path, &actions, &attributes, arguments, environment)
}

/// Makes this process the parent of its orphaned descendants, which it must then reap.
package func becomeSubreaper() {
    phi_become_subreaper()
}

/// Waits until a child has ended, and does not reap it. Nil if this process has no child.
package func waitForEndedChild() -> pid_t? {
    var child = siginfo_t()
    while waitid(P_ALL, 0, &child, WEXITED | WNOWAIT) < 0 {
        guard errno == EINTR else { return nil }
    }
    return child._sifields._sigchld.si_pid
}

/// The file of this program; nil if the system does not say.
package var ownProgramPath: String? {
    var path = [CChar](repeating: 0, count: 4096)
    let count = readlink("/proc/self/exe", &path, path.count)
    return count > 0 ? String(validating: path[..<count], as: UTF8.self) : nil
}
