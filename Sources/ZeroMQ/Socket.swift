import CZeroMQ
import Platform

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

    /// Accepts peers at an endpoint. `lastEndpoint()` returns it with the port that libzmq chose.
    ///
    /// - Throws: `bind` with the endpoint, if it is malformed, in use, not on this machine, or open to others without keys.
    package borrowing func bind(to endpoint: Endpoint) throws(ZeroMQError) {
        guard let file = LocalEndpoint(endpoint.address) else { return try call(.bind, endpoint) { zmq_bind($0, $1) } }
        let descriptor = try file.openListener(mode: endpoint.fileMode)
        defer { try? set(.listener, to: -1) }
        do throws(ZeroMQError) {
            try set(.listener, to: descriptor)
            try call(.bind, endpoint) { zmq_bind($0, $1) }
        } catch {
            close(descriptor)
            throw error
        }
    }

    /// Connects in the background, and reconnects as long as the socket lives. The peer need not exist yet.
    ///
    /// - Throws: `connect` with the endpoint, if it is malformed, or remote without keys. A host that does not resolve is not an error.
    package borrowing func connect(to endpoint: Endpoint) throws(ZeroMQError) {
        try call(.connect, endpoint) { zmq_connect($0, $1) }
    }

    /// Closes the connection to an endpoint, and begins another. Use it if the peer is silent: nothing else reveals a connection whose
    /// other end is gone.
    package borrowing func reconnect(to endpoint: Endpoint) throws(ZeroMQError) {
        disconnect(from: endpoint)
        try connect(to: endpoint)
    }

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

    private borrowing func call(
        _ operation: ZeroMQError.Operation, _ endpoint: Endpoint,
        _ function: (UnsafeMutableRawPointer, UnsafePointer<CChar>) -> Int32
    ) throws(ZeroMQError) {
        let address = endpoint.address
        guard isReadAsWritten(address) else {
            throw ZeroMQError(code: EINVAL, operation: operation, subject: address)
        }
        try applySecurity(of: endpoint, for: operation)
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
