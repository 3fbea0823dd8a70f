import Testing
import Traces

@Suite struct `A table with other columns` {
    @Test func `is read by its header, in any order and with units`() {
        let reading = Reading("time;host;SEQ;rx_ms\n9;web;7;1500,25\n9;web;8;2500\n")
        #expect(reading.error == nil && reading.nodes == ["web"])
        // The first column that can be the arrival is.
        #expect(
            reading.rows.map(\.arrival) == [9_000_000_000, 9_000_000_000] && reading.rows.map(\.sequence) == [7, 8])
        let other = Reading("seq,received_ms,device,sent_ms\n7,1500.25,\"a\",1400\n8,2500,a,\n")
        #expect(
            other.rows == [
                TraceRow(node: 0, sequence: 7, sent: 1_400_000_000, arrival: 1_500_250_000),
                TraceRow(node: 0, sequence: 8, sent: nil, arrival: 2_500_000_000),
            ])
    }
    @Test(
        arguments: [
            ("1970-01-02T00:00:01Z", 86_401_000_000_000), ("1970-01-01 00:00:01.5", 1_500_000_000),
            ("1970-01-01T01:00:00+01:00", 0), ("1969-12-31T23:00:00-0100", 0),
            ("2024-02-29T00:00:00Z", 1_709_164_800_000_000_000),
        ] as [(String, Int64)]) func `has times in ISO 8601`(text: String, nanoseconds: Int64)
    {
        let reading = Reading("node\ttimestamp\na\t\(text)\n")
        #expect(reading.rows.map(\.arrival) == [nanoseconds], "\(String(describing: reading.error))")
    }
    @Test func `numbers the rows of each node if it has no sequence numbers`() {
        let reading = Reading("time,node\n1,a\n2,b\n3,a\n")
        #expect(reading.rows.map(\.sequence) == [0, 0, 1])
    }
    @Test(arguments: [
        ("colour,size\n1,2\n", 1, "must name a column of arrival times"),
        ("time,node\n1,a\n2\n", 3, "must have 2 fields"),
        ("time,node\n1,a\nsoon,a\n", 3, "must be a number in seconds or an instant"),
        ("time,seq\n1,x\n", 2, "must be a whole number"),
    ]) func `names what is wrong, and the line`(text: String, line: Int, words: String) {
        let error = Reading(text).error
        #expect(error?.line == line && error?.reason.contains(words) == true, "\(String(describing: error))")
    }

    // MARK: Sequence numbers of few bits

    @Test(
        arguments: [
            ([253, 254, 255, 0, 1], [253, 254, 255, 256, 257]), ([65_534, 65_535, 1], [65_534, 65_535, 65_537]),
            ([254, 255, 1, 0, 2, 254, 3], [254, 255, 257, 256, 258, 254, 259]),
            ([250, 3, 250, 4], [250, 259, 250, 260]),
            ([300, 299, 301], [300, 299, 301]), ([70_000, 3], [70_000, 3]), ([0, 100, 50, 101], [0, 100, 50, 101]),
        ] as [([Int64], [Int64])]) func `continue where they turn over`(found: [Int64], expected: [Int64])
    {
        let rows = found.enumerated().map { "n,\($1),,\($0)\n" }.joined()
        #expect(Reading(header + rows).rows.map(\.sequence) == expected)
    }
}

@Suite struct `Output of programs like ping` {
    @Test(arguments: [
        "[1732188912.5] 10.0.0.1 : [7], 64 bytes, 250 ms (250 avg, 0% loss)",
        "1732188912.500000 64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=250 ms",
        "2024-11-21 11:35:12.500000 64 bytes from 10.0.0.1: icmp_seq=7 ttl=64 time=250 ms",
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
}
