import PhiAccrual
import PhiEventLoop
import PhiPlatform
import PhiReceivingService
import PhiTestSupport
import PhiZeroMQ
import Testing

@Suite struct `The reader of heartbeats` {
    /// A connection that has shaken hands with a socket of the reader. Each write is in the system's queue when it returns.
    private final class Link {
        let context: Context
        let rests: ReaderRests
        let receiver: Socket
        private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)

        init() throws {
            let context = try ReaderRests.makeContext()
            self.context = context
            rests = try #require(ReaderRests(of: context))
            receiver = try Socket.heartbeatReceiver(.pull, in: context)
            let endpoint = try receiver.bind(to: "tcp://127.0.0.1:*")
            let port = try #require(endpoint.port)
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = UInt16(port).bigEndian
            address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
            let result = withUnsafeBytes(of: address) {
                connect(descriptor, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, socklen_t($0.count))
            }
            try #require(result == 0)
            let start: [UInt8] = [0xFF, 0, 0, 0, 0, 0, 0, 0, 0, 0x7F, 3, 0] + Array("NULL".utf8)
            let ready = Array("\u{5}READY\u{B}Socket-Type\0\0\0\u{4}PUSH".utf8)
            write(start + [UInt8](repeating: 0, count: 64 - start.count))
            // libzmq refuses a frame until it has sent its own greeting and command, which are as long as these.
            var answer = [UInt8](repeating: 0, count: 64 + 2 + ready.count)
            let count = recv(descriptor, &answer, answer.count, Int32(MSG_WAITALL))
            try #require(count == answer.count)
            write([4, UInt8(ready.count)] + ready)
            send(frames: 1)
            try receive(frames: 1)
        }

        deinit {
            _ = rests.end()
            close(descriptor)
        }

        private func write(_ bytes: [UInt8]) { #expect(Glibc.write(descriptor, bytes, bytes.count) == bytes.count) }

        func send(frames: Int) {
            write(Array(repeatElement([0, 32] + [UInt8](repeating: 1, count: 32), count: frames).joined()))
        }

        func receive(frames: Int) throws {
            var left = frames
            let hasAll = try repeatedly {
                while try receiver.receiveMultipart() != nil { left -= 1 }
                return left == 0
            }
            try #require(hasAll, "\(left) frames are missing")
        }

        /// After its next round that leaves no work, the reader rests for an hour.
        func allowLongRest() {
            let end = MonotonicClock.now + .seconds(3600)
            rests.follow(ReaderRests.Schedule(reading: end, period: .seconds(3600), end: end))
        }

        /// Sends single frames until one stays unread.
        func waitForRest() throws {
            let isResting = try (0..<100).contains { _ in
                send(frames: 1)
                usleep(200_000)
                return try receiver.receiveMultipart() == nil
            }
            try #require(isResting)
        }
    }

    @Test func `says that its rest has left bytes unread, until it has read them`() throws {
        let link = try Link()
        #expect(link.rests.end() == nil)
        // A slow machine may look like a rest.
        let hasLeftBytes = try (0..<10).contains { _ in
            link.allowLongRest()
            try link.waitForRest()
            return link.rests.end() != nil
        }
        let hasRead = try repeatedly { link.rests.end() == nil }
        let frame = try link.receiver.receiveMultipart()
        #expect(hasLeftBytes && hasRead && frame != nil)
    }

    @Test func `does not rest while a connection has more to read`() throws {
        let link = try Link()
        // The reader must be back in its wait, or it would rest before the frames are sent.
        let hasAll = try (0..<100).contains { _ in
            _ = link.rests.end()
            usleep(200_000)
            while try link.receiver.receiveMultipart() != nil {}
            link.allowLongRest()
            link.send(frames: 900)
            usleep(200_000)
            var count = 0
            while try link.receiver.receiveMultipart() != nil { count += 1 }
            return count == 900
        }
        #expect(hasAll)
    }

    @Test func `delays no other socket of its context`() throws {
        let link = try Link()
        link.allowLongRest()
        try link.waitForRest()
        // libzmq would give one of so many connections to the reader.
        let server = try Socket(.pull, in: link.context)
        let endpoint = try server.bind(to: "tcp://127.0.0.1:*")
        for _ in 0..<8 {
            let client = try Socket(.push, in: link.context)
            try client.connect(to: endpoint)
            _ = try client.send([1])
            let hasArrived = try repeatedly { try server.receiveMultipart() != nil }
            #expect(hasArrived)
        }
    }

    @Test(arguments: 0..<200 as Range<UInt64>)
    func `reads before each rest of the loop ends, and is awake before the loop has work`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let start = Instant(nanoseconds: .random(in: 0...1 << 50, using: &random))
        let length = Duration.microseconds(Int.random(in: 50...100 << (seed % 12), using: &random))
        let wakeUp = start + length * Double.random(in: 0...4, using: &random)
        let schedule = ReaderRests.Schedule(following: start..<start + length, wakeUp: wakeUp)
        #expect((start..<start + length).contains(schedule.reading))
        #expect(schedule.period <= length && schedule.period <= .milliseconds(2))
        #expect(schedule.end < wakeUp && schedule.end < start + length * 2)
    }
}
