import PhiPlatform

/// A new pipe that programs do not inherit. The caller closes its ends.
struct PipeEnds {
    let reading: Int32
    let writing: Int32

    init() throws(CannotRun) {
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else {
            throw CannotRun(path: "a program", reason: "cannot create a pipe: \(String(cString: strerror(errno)))")
        }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        (reading, writing) = (ends[0], ends[1])
    }
}
