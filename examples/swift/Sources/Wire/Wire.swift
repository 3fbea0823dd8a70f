import Glibc

public struct WireError: Error {
    public let code: Int32
}

/// Carries numbers between the processes of this machine, in UDP datagrams. It stands in for your HTTP or gRPC library.
public final class Wire: Sendable {
    public let port: UInt16
    private let descriptor: Int32

    public init() throws {
        let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue), 0)
        var address = sockaddr(port: 0)
        var size = sockaddr.size
        guard bind(descriptor, &address, size) == 0, getsockname(descriptor, &address, &size) == 0 else {
            let error = WireError(code: errno)
            close(descriptor)
            throw error
        }
        self.descriptor = descriptor
        port = address.port
    }

    deinit { close(descriptor) }

    public func send(_ number: Int, to port: UInt16) throws {
        var number = number
        var address = sockaddr(port: port)
        let count = sendto(descriptor, &number, MemoryLayout<Int>.size, 0, &address, sockaddr.size)
        guard count > 0 else { throw WireError(code: errno) }
    }

    /// Waits until a number arrives, or the task is cancelled.
    public func receive() async throws -> (number: Int, sender: UInt16) {
        var number = 0
        var address = sockaddr()
        var size = sockaddr.size
        while recvfrom(descriptor, &number, MemoryLayout<Int>.size, 0, &address, &size) < 0 {
            guard errno == EAGAIN else { throw WireError(code: errno) }
            try await Task.sleep(for: .milliseconds(5))
        }
        return (number, address.port)
    }
}

extension sockaddr {
    fileprivate static let size = socklen_t(MemoryLayout<sockaddr>.size)

    fileprivate init(port: UInt16) {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        self = unsafeBitCast(address, to: sockaddr.self)
    }

    fileprivate var port: UInt16 { UInt16(bigEndian: unsafeBitCast(self, to: sockaddr_in.self).sin_port) }
}
