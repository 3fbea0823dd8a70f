import PhiBasics
import PhiCZeroMQ
import PhiPlatform

/// What failed, and why.
public struct ZeroMQError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The failed operation. The raw value completes a sentence that begins with “cannot”.
    package enum Operation: String, Sendable {
        case createContext = "create a ZeroMQ context"
        case open = "open a socket"
        case bind = "bind"
        case connect = "connect to"
        case setOption = "set"
        case getOption = "read"
        case subscribe = "subscribe"
        case unsubscribe = "unsubscribe"
        case send = "send"
        case receive = "receive"
        case poll = "wait for sockets"
        case monitor = "observe the connections of a socket"
        case createWakeUp = "create a pipe"
        case startThread = "start thread"
    }

    /// The `errno` that libzmq returned, known to this module or not.
    public let code: Int32
    package let operation: Operation
    package let subject: String?  // endpoint, option with its value, or thread, if there is one
    package let advice: String?  // what is valid, if only the caller of `init` knows it

    package init(code: Int32, operation: Operation, subject: String? = nil, advice: String? = nil) {
        (self.code, self.operation, self.subject, self.advice) = (code, operation, subject, advice)
    }

    /// The code for an address beyond this machine without keys. libzmq does not use it.
    static let needsKeys = EDESTADDRREQ

    /// Whether the context was shut down or the socket closed: no later call on it can succeed.
    package var isTerminated: Bool { code == zmqTerminated || code == ENOTSOCK }

    /// One sentence without a full stop: the operation, its object, the reason, and what is valid.
    public var description: String {
        let tried = subject.map { "\(operation.rawValue) \($0.escapingControls)" } ?? operation.rawValue
        return "cannot \(tried): \(advice.map { "\(reason); \($0)" } ?? reason)"
    }

    private var reason: String {
        switch (code, operation) {
        case (zmqTerminated, _): "this program has shut down the ZeroMQ context, and with it all sockets"
        case (ENOTSOCK, _): "this program has already closed the socket"
        case (EINVAL, .bind), (EINVAL, .connect):
            "not an endpoint; use for example tcp://127.0.0.1:7710, tcp://*:7710, or ipc:///run/phi.sock"
        case (Self.needsKeys, _):
            "an address beyond this machine needs keys; set Endpoint.security to keys, or to insecure if the network is trusted"
        case (EADDRINUSE, .bind): "the address is already in use"
        case (EEXIST, .bind): "a file with this name exists and is not a socket"
        case (EADDRNOTAVAIL, .bind), (ENODEV, .bind): "no such interface or address on this machine"
        case (EACCES, .bind): "permission denied; use port 1024 or higher, or a writable directory"
        case (ENOENT, .bind): "the directory does not exist"
        case (ENAMETOOLONG, .bind), (ENAMETOOLONG, .connect):
            "the path is longer than a socket allows; use a shorter one"
        case (EPROTONOSUPPORT, _): "unknown transport; use tcp://, ipc://, or inproc://"
        case (zmqIncompatible, _): "this kind of socket does not support that transport; use tcp:// or ipc://"
        case (EMFILE, .open), (EMFILE, .monitor):
            "too many sockets or open files; raise the limit on open files (ulimit -n)"
        case (EINVAL, .setOption): "invalid value"
        case (EAGAIN, .startThread): "the system's limit on threads is reached; raise it (ulimit -u)"
        default: String(cString: zmq_strerror(code))
        }
    }
}

let zmqTerminated = Int32(ETERM)
private let zmqIncompatible = Int32(ENOCOMPATPROTO)

/// Calls libzmq, and repeats the call as long as signals interrupt it.
///
/// - Returns: The result, or, if the call failed, the negated errno, read before anything else could overwrite it.
@inline(__always) package func uninterrupted(_ call: () -> Int32) -> Int32 {
    while true {
        let result = call()
        guard result < 0 else { return result }
        let code = zmq_errno()
        if code != EINTR { return -code }
    }
}
