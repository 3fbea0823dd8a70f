import PhiArrivals
import Testing

@Suite struct `A table with other columns` {
    @Test func `is read by its header, in any order and with units`() {
        let reading = Reading("time;host;SEQ;rx_ms\n9;web;7;1500,25\n9;web;8;2500\n")
        #expect(reading.error == nil && reading.nodes == ["web"])
        // The column `time` does not advance.
        #expect(
            reading.rows.map(\.arrival) == [1_500_250_000, 2_500_000_000] && reading.rows.map(\.sequence) == [7, 8])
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
        ("colour,size\n1,2\n", nil, "--time-column"),
        ("time,node\n1,a\nsoon,a\n", 3, "must be one number, in seconds"),
        ("time,seq\n1,1\n2,x\n3,3\n", 3, "must be a whole number"),
        ("time,node\n1,\"a\n2,b\n", nil, "the quote that opens a cell in line 2 is not closed"),
        ("time,node\n1,a\n2,a\nnode,time\na,3\n", 4, "a second header has other columns"),
        ("time,node\nnoon,a\nnight,a\n", 2, "--time-format"),
    ]) func `names what is wrong, and the line`(text: String, line: Int?, words: String) {
        let error = Reading(text).error
        #expect(error?.line == line && error?.reason.contains(words) == true, "\(String(describing: error))")
    }
}
