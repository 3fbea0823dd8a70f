import PhiPlatform
import Testing

@Suite struct `A borrowed connection` {
    /// Connects to a listener on loopback, which need not accept.
    private func connect(to listener: Int32) throws -> Int32 {
        var address = sockaddr_in()
        var size = socklen_t(MemoryLayout.size(ofValue: address))
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        let result = withUnsafeMutableBytes(of: &address) { bytes in
            let pointer = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self)
            return getsockname(listener, pointer, &size) + Glibc.connect(descriptor, pointer, size)
        }
        try #require(result == 0)
        return descriptor
    }

    private func makeListener() throws -> Int32 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        let result = withUnsafeBytes(of: address) { bytes in
            bind(descriptor, bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t(bytes.count))
        }
        try #require(result == 0 && listen(descriptor, 4) == 0)
        return descriptor
    }

    private func idle(of descriptor: Int32) -> Int32 {
        var value: Int32 = 0
        var size = socklen_t(MemoryLayout.size(ofValue: value))
        _ = getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_KEEPIDLE, &value, &size)
        return value
    }

    @Test func `touches no other connection that has got its descriptor`() throws {
        let listener = try makeListener()
        let first = try connect(to: listener)
        let second = try connect(to: listener)
        defer { for descriptor in [listener, first, second] { close(descriptor) } }
        #expect(BorrowedConnection(listener) == nil && BorrowedConnection(-1) == nil)
        let borrowed = try #require(BorrowedConnection(first))
        borrowed.apply(KeepaliveSchedule(idle: 77, interval: 1, count: 3))
        #expect(borrowed.peer == "127.0.0.1" && borrowed.read()?.probes == 0 && idle(of: first) == 77)

        dup2(second, first)
        borrowed.apply(KeepaliveSchedule(idle: 78, interval: 1, count: 3))
        #expect(borrowed.read() == nil && idle(of: first) != 78 && BorrowedConnection(first) != borrowed)
    }
}
