import PhiPlatform
import PhiPlatformFoundation

/// Starts a program, which is looked up in PATH, as the leader of a new process group. It is in the `ChildTable` until the caller removes it.
/// - Parameters:
///   - environment: Variables in addition to our own environment.
///   - input: Its standard input; nil: the same as for this process, and so for `output`.
///   - errors: Its standard error, if that is not `output`.
///   - inheritsFiles: Whether it gets the other open files that this process has inherited.
///   - group: The group that it joins instead of leading a new one.
func startGroupLeader(
    _ arguments: [String], adding environment: [String: String] = [:], hiding hidden: Set<String> = [],
    input: Int32? = nil, output: Int32? = nil, errors: Int32? = nil,
    inheritsFiles: Bool = false, joining group: ProcessGroup? = nil
) throws(CannotRun) -> pid_t {
    var process = pid_t()
    let program = arguments.first ?? ""
    // The strings live as long as they are borrowed.
    func spawn(_ arguments: borrowing CStrings, _ variables: borrowing CStrings) -> Int32 {
        spawnGroupLeader(
            &process, program, arguments: arguments.pointers, environment: variables.pointers, input: input,
            output: output, errors: errors ?? output, inheritsFiles: inheritsFiles, group: group?.leader ?? 0)
    }
    let inherited = ProcessInfo.processInfo.environment.filter { !hidden.contains($0.key) }
    let variables = inherited.merging(environment) { $1 }.map { "\($0)=\($1)" }
    return try ChildTable.add { () throws(CannotRun) in
        let code = spawn(CStrings(arguments), CStrings(variables))
        guard code == 0 else { throw CannotRun(path: program, code: code) }
        return process
    }
}

/// A null-terminated array of C strings.
private struct CStrings: ~Copyable {
    let pointers: [UnsafeMutablePointer<CChar>?]
    init(_ texts: [String]) { pointers = texts.map { strdup($0) } + [nil] }
    deinit { for pointer in pointers { free(pointer) } }
}

/// A program could not be started.
package struct CannotRun: Error, CustomStringConvertible {
    package let path: String
    package let reason: String
    /// As in shells: 127 if the program was not found, otherwise 126.
    package private(set) var exitStatus: Int32 = 126

    package init(path: String, reason: String) { (self.path, self.reason) = (path, reason) }
    /// - Parameter code: The `errno`.
    init(path: String, code: Int32) {
        self.init(path: path, reason: String(cString: strerror(code)))
        if code == ENOENT { exitStatus = 127 }
    }
    package var description: String { "cannot run \(path): \(reason)" }
}
