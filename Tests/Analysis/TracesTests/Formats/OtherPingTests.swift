import PhiArrivals
import Testing

@Suite struct `Output of programs like ping` {
    @Test(arguments: [
        "[1732188912.5] 10.0.0.1 : [7], 64 bytes, 250 ms (250 avg, 0% loss)",
        "1732188912.500000 64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=250 ms",
        "2024-11-21 11:35:12.500000 64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=250 ms",
        "[2024-11-21 11:35:12.5] 64 bytes from 10.0.0.1: seq=7 ttl=64 time=250 ms",
        "Thu Nov 21 12:35:12.5 CET 2024: 64 octets de web (10.0.0.1)\u{A0}: icmp_seq=7 ttl=64 temps=250,0 ms",
        "Nov 21 11:35:13 [1732188912.5] 64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=250 ms",
        "1732188912500 16 bytes from 10.0.0.1, icmp_seq=7 hlim=64 time=250 ms",
        "64 bytes from 10.0.0.1: icmp_req=7 ttl=64 time=250 ms 2024-11-21 11:35:12.5",
    ]) func `gives the same rows`(line: String) {
        let reading = Reading("\(line)\n")
        #expect(reading.nodes == ["10.0.0.1"], "\(String(describing: reading.error))")
        #expect(
            reading.rows == [
                TraceRow(node: 0, sequence: 7, sent: 1_732_188_912_250_000_000, arrival: 1_732_188_912_500_000_000)
            ])
    }
    @Test func `may have times of day, which go on after midnight`() {
        let reading = Reading(
            """
            PING 10.0.0.1 (10.0.0.1): 56 data bytes
            23:59:59.500000 64 bytes from 10.0.0.1: icmp_seq=0 ttl=64 time=1.0 ms
            00:00:00.500000 64 bytes from 10.0.0.1: icmp_seq=1 ttl=64 time=1.0 ms

            """)
        #expect(reading.error == nil)
        #expect(reading.rows.map(\.arrival) == [86_399_500_000_000, 86_400_500_000_000])
    }
    @Test func `may follow other lines, and lacks replies that timed out`() {
        let reading = Reading(
            """
            $ ping -D 10.0.0.1
            Warning: time of day goes back
            PING 10.0.0.1 (10.0.0.1) 56(84) bytes of data.
            [1732188912.5] 64 bytes from 10.0.0.1: icmp_seq=1 ttl=64 time=0.5 ms
            [1732188913.5] 10.0.0.1 : [2], timed out (0.5 avg, 50% loss)

            """)
        #expect(reading.error == nil && reading.rows.map(\.sequence) == [1])
    }
    @Test func `may start again behind a time, and from 0`() {
        let run =
            ["PING web(web.example (::1)) 56 data bytes"]
            + (0...1).map { "64 bytes from ::1: icmp_seq=\($0) ttl=1 time=1 ms" }
        let reading = Reading((run + run).enumerated().map { "Nov 21 11:35:1\($0) \($1)\n" }.joined())
        #expect(reading.rows.map(\.sequence) == [0, 1, 2, 3])
    }
    @Test(arguments: [
        ("Reply from 10.0.0.1: bytes=32 time<1ms TTL=64", "Request timed out."),
        ("Antwort von 10.0.0.1: Bytes=32 Zeit=1ms TTL=64", "Antwort von 10.0.0.9: Zielhost nicht erreichbar."),
        ("来自 10.0.0.1 的回复: 字节=32 时间<1ms TTL=128", "请求超时。"),
    ]) func `of Windows has a line for each request`(reply: String, failure: String) {
        let lines = ["Pinging 10.0.0.1 with 32 bytes of data:", reply, failure, reply]
        let reading = Reading(lines.enumerated().map { "11/21/2024 1:35:1\($0) PM - \($1)\r\n" }.joined())
        #expect(reading.nodes == ["10.0.0.1"] && reading.rows.map(\.sequence) == [1, 3])
        #expect(reading.rows.map { $0.arrival - ($0.sent ?? 0) } == [1_000_000, 1_000_000])
    }
    @Test func `may count from its start, but not from the line before`() {
        func reading(_ times: [Double]) -> Reading {
            Reading(times.enumerated().map { "\($1) 64 bytes from a: icmp_seq=\($0) ttl=64 time=1 ms\n" }.joined())
        }
        #expect(reading([0.1, 1.1, 2.1, 3.1, 4.1, 5.1]).rows.last?.arrival == 5_100_000_000)
        #expect(reading([0.1, 1.1, 0.9, 1.2, 0.8, 1.1]).error?.reason.contains("'ts -i'") == true)
    }
}
