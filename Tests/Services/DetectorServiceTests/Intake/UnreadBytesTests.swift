import Foundation
import PhiPlatform
import Testing

@Suite struct `The unread bytes of a TCP connection` {
    @Test func `are those that arrived and were not read, counted from its beginning`() throws {
        let (listener, sender) = (Self.makeSocket(), Self.makeSocket())
        defer { for descriptor in [listener, sender] { close(descriptor) } }
        var address = sockaddr_in()
        (address.sin_family, address.sin_addr.s_addr) = (sa_family_t(AF_INET), UInt32(0x7F00_0001).bigEndian)
        var size = socklen_t(MemoryLayout.size(ofValue: address))
        let isConnected = withUnsafeMutablePointer(to: &address) { address in
            address.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, size) == 0 && listen(listener, 1) == 0 && getsockname(listener, $0, &size) == 0
                    && connect(sender, $0, size) == 0
            }
        }
        try #require(isConnected)
        let receiver = accept(listener, nil, nil)
        #expect(TCPConnection.unreadBytes(of: receiver) == nil)

        var bytes = [UInt8](repeating: 0, count: 100)
        try #require(write(sender, bytes, 100) == 100)
        try #require(recv(receiver, &bytes, 100, Int32(MSG_PEEK | MSG_WAITALL)) == 100)
        #expect(TCPConnection.unreadBytes(of: receiver) == 0..<100)
        try #require(read(receiver, &bytes, 30) == 30)
        #expect(TCPConnection.unreadBytes(of: receiver) == 30..<100)
        try #require(read(receiver, &bytes, 70) == 70)
        #expect(TCPConnection.unreadBytes(of: receiver) == nil)
        close(receiver)
        #expect(TCPConnection.unreadBytes(of: -1) == nil)
    }

    private static func makeSocket() -> Int32 { socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0) }
}
