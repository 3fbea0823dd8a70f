import PhiCZeroMQ
import PhiPlatform

/// A ZeroMQ socket, closed when its single owner releases it.
///
/// libzmq sockets are not thread safe. `Socket` is neither copyable nor `Sendable`, so sharing one
/// between threads does not compile; moving it, with `sending`, does.
///
/// No call waits. A poller (module EventLoop) waits, for any number of sockets at once. Signals never end a call. Once the context is
/// shut down, every call throws an error that `isTerminated`.
package struct Socket: ~Copyable {
    package let handle: SocketHandle

    /// - Throws: `open` with `EMFILE` at the context's limit on sockets or the system's limit on files.
    package init(_ kind: Kind, in context: Context) throws(ZeroMQError) {
        handle = try SocketHandle(kind, in: context)
    }

    deinit { handle.close() }

    /// Accepts peers at an endpoint. `*` and `localhost` stand for an address of IPv4 and, if the machine has it, one of IPv6.
    ///
    /// - Returns: The endpoint with the address and the port that libzmq chose; of two addresses, that of IPv4.
    /// - Throws: `bind` with the endpoint, if it is malformed, in use, not on this machine, or open to others without keys.
    @discardableResult
    package borrowing func bind(to endpoint: Endpoint) throws(ZeroMQError) -> Endpoint {
        if endpoint.isDualStack { return try bindBothFamilies(endpoint) }
        if let file = LocalEndpoint(endpoint.address) {
            try bind(to: endpoint, listener: try file.openListener(mode: endpoint.fileMode))
        } else {
            do { try call(.bind, endpoint) { zmq_bind($0, $1) } } catch {
                // An interface may have addresses of IPv6 only.
                guard error.code == ENODEV, endpoint.hostName != nil else { throw error }
                try call(.bind, endpoint, usingIPv6: true) { zmq_bind($0, $1) }
            }
        }
        return try bound(endpoint)
    }

    /// Binds as a service does, which must come up whenever it can: the machine may get the address later.
    ///
    /// - Parameter all: The socket's endpoints, in the order in which they are bound. One at `*` may have the port of others.
    @discardableResult
    package borrowing func serve(at endpoint: Endpoint, among all: [Endpoint]) throws(ZeroMQError) -> Endpoint {
        guard let port = endpoint.port, port != 0 else { return try bind(to: endpoint) }
        let atPort = all.filter { $0.port == port }
        let sharesPort = atPort.count > 1 && atPort.count { $0.host == "*" } == 1
        let hosts = endpoint.isLocalhost ? ["127.0.0.1", "::1"] : ["0.0.0.0", "::"]
        let addresses = (endpoint.isDualStack ? hosts.map { InternetAddress($0) } : [endpoint.numericHost]).compactMap(
            \.self)
        guard let first = addresses.first, sharesPort || first.isMissing else { return try bind(to: endpoint) }
        func failure(_ code: Int32) -> ZeroMQError {
            ZeroMQError(code: code, operation: .bind, subject: endpoint.address)
        }

        // Linux would share the port with another process of this user too.
        if sharesPort, endpoint == atPort.first,
            let trial = InternetAddress("0.0.0.0")?.openListener(port: port, backlog: 0)
        {
            guard trial.code == 0 else { throw failure(trial.code) }
            close(trial.descriptor)
        }
        for address in addresses {
            let listener = address.openListener(
                port: port, backlog: try value(of: .backlog), inAdvance: true, sharesPort: sharesPort)
            if listener.code == 0 {
                try bind(to: endpoint.at(address.description), listener: listener.descriptor)
            } else if address == first || listener.code != EAFNOSUPPORT {
                throw failure(listener.code)
            }
        }
        return endpoint.at(first.description)
    }

    /// Two listeners, and not one for both families: peers of IPv4 then keep their usual addresses in logs and events.
    private borrowing func bindBothFamilies(_ endpoint: Endpoint) throws(ZeroMQError) -> Endpoint {
        let (isLoopback, backlog) = (endpoint.isLocalhost, try value(of: .backlog))
        func failure(_ code: Int32) -> ZeroMQError {
            ZeroMQError(code: code, operation: .bind, subject: endpoint.address)
        }
        let second = InternetAddress.ipv6(isLoopback: isLoopback)
        // A given port is taken for IPv6 first, so that a failure leaves nothing bound.
        var listener = endpoint.port.flatMap {
            $0 == 0 ? nil : second.openListener(port: $0, backlog: backlog)
        }
        if let code = listener?.code, code == EADDRINUSE || code == EMFILE { throw failure(code) }
        let first: Endpoint
        do throws(ZeroMQError) {
            try call(.bind, isLoopback ? endpoint.at("127.0.0.1") : endpoint) { zmq_bind($0, $1) }
            first = try bound(endpoint)
        } catch {
            if let descriptor = listener?.descriptor, descriptor >= 0 { close(descriptor) }
            throw error.operation == .bind ? failure(error.code) : error
        }
        listener = listener ?? first.port.map { second.openListener(port: $0, backlog: backlog) }
        if let descriptor = listener?.descriptor, descriptor >= 0 {
            try bind(to: first.at(isLoopback ? "::1" : "::"), listener: descriptor)
        }
        return first
    }

    /// Hands a descriptor that listens over to libzmq, or closes it.
    private borrowing func bind(to endpoint: Endpoint, listener: Int32) throws(ZeroMQError) {
        defer { try? set(.listener, to: -1) }
        do throws(ZeroMQError) {
            try set(.listener, to: listener)
            try call(.bind, endpoint) { zmq_bind($0, $1) }
        } catch {
            close(listener)
            throw error
        }
    }

    private borrowing func bound(_ endpoint: Endpoint) throws(ZeroMQError) -> Endpoint {
        var bound = endpoint
        bound.address = try lastEndpoint().address
        return bound
    }

    /// Connects in the background, and reconnects as long as the socket lives. The peer need not exist yet.
    ///
    /// Use a `Connector` for endpoints that users give: libzmq looks up a name in the thread that carries all connections.
    ///
    /// - Throws: `connect` with the endpoint, if it is malformed, or remote without keys. A host that does not resolve is not an error.
    package borrowing func connect(to endpoint: Endpoint) throws(ZeroMQError) {
        try call(.connect, endpoint) { zmq_connect($0, $1) }
    }

    /// Whether a message waits to be received.
    var hasInput: Bool { get throws(ZeroMQError) { try handle.hasInput() } }

    /// After a wait of its poller: whether that wait found nothing, so that receiving is not worth its system calls.
    package var isQuiet: Bool { handle.isQuiet }

    /// It is no error if libzmq has given the endpoint up already.
    borrowing func disconnect(from endpoint: Endpoint) {
        _ = uninterrupted { zmq_disconnect(handle.pointer, endpoint.address) }
    }

    /// The endpoint last bound or connected to, with wildcard ports resolved; empty before the first.
    package borrowing func lastEndpoint() throws(ZeroMQError) -> Endpoint {
        var text = [UInt8](repeating: 0, count: 1024)  // longer than any transport accepts
        var count = text.count
        let result = uninterrupted { zmq_getsockopt(handle.pointer, ZMQ_LAST_ENDPOINT, &text, &count) }
        if result < 0 { throw ZeroMQError(code: -result, operation: .getOption, subject: "ZMQ_LAST_ENDPOINT") }
        return Endpoint(String(decoding: text.prefix { $0 != 0 }, as: UTF8.self))
    }

    /// Checks an endpoint, and sets the options of its security.
    borrowing func prepare(_ endpoint: Endpoint, for operation: ZeroMQError.Operation) throws(ZeroMQError) {
        guard isReadAsWritten(endpoint.address) else {
            throw ZeroMQError(code: EINVAL, operation: operation, subject: endpoint.address)
        }
        try applySecurity(of: endpoint, for: operation)
    }

    private borrowing func call(
        _ operation: ZeroMQError.Operation, _ endpoint: Endpoint, usingIPv6: Bool = false,
        _ function: (UnsafeMutableRawPointer, UnsafePointer<CChar>) -> Int32
    ) throws(ZeroMQError) {
        let address = endpoint.address
        try prepare(endpoint, for: operation)
        // Only where it is needed: with this option, libzmq reaches IPv4 through mapped addresses, which some systems forbid.
        if endpoint.host != nil { try set(.ipv6, to: usingIPv6 || endpoint.isIPv6 ? 1 : 0) }
        let result = address.withCString { text in uninterrupted { function(handle.pointer, text) } }
        if result < 0 { throw ZeroMQError(code: -result, operation: operation, subject: address) }
    }
}

extension Socket {
    /// The type of a socket. Names are ZeroMQ's, spelled out.
    package enum Kind: Hashable, Sendable, CaseIterable {
        case pair, publish, subscribe, request, reply, dealer, router, pull, push, xpublish, xsubscribe, stream

        var number: Int32 {
            switch self {
            case .pair: ZMQ_PAIR
            case .publish: ZMQ_PUB
            case .subscribe: ZMQ_SUB
            case .request: ZMQ_REQ
            case .reply: ZMQ_REP
            case .dealer: ZMQ_DEALER
            case .router: ZMQ_ROUTER
            case .pull: ZMQ_PULL
            case .push: ZMQ_PUSH
            case .xpublish: ZMQ_XPUB
            case .xsubscribe: ZMQ_XSUB
            case .stream: ZMQ_STREAM
            }
        }
    }
}

/// Whether libzmq parses an address as it is written.
///
/// libzmq stops at a NUL. Version 4.3.4 reads a port up to the first character that is not a digit, modulo 65,536: it
/// would bind `tcp://*:77l0` to port 77, and `tcp://*:99999` to port 34463.
private func isReadAsWritten(_ address: String) -> Bool {
    if address.utf8.contains(0) { return false }
    guard address.hasPrefix("tcp://") else { return true }
    let port = address.split(separator: ":", omittingEmptySubsequences: false).last ?? ""
    return port == "*" || port.utf8.allSatisfy { 48...57 ~= $0 } && UInt16(port) != nil
}
