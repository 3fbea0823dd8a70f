import PhiBinaryCoding

/// Arrivals in each format.
enum TraceSamples {
    static let csv = [
        lines("node,seq,sent_ns,arrival_ns") { "g/n\($0 % 2),\($0 / 2),\($0)000,\($0)000000000" },
        lines("node,seq,sent_ns,arrival_ns") { "\"'=g/a,b\",\(($0 + 240) % 256),,\(99 - $0)000000000" },
    ]
    static let table = [
        lines("Export\n\nhost;seq;time") { "n\($0 % 2);\($0 / 2);2025-03-17T13:05:\($0)+01:00" },
        lines("No.,\"Time (ms)\",Source,status") { "\($0),\"\($0)00.5\",\"a \"\"\($0 % 2)\"\"\",UP" },
        lines("Date\tTime\tsensor\tvalue") { "17.03.2025\t13:05:\($0),25\ts\($0 % 3)\t1,5" },
        lines("sent | received") { "17422167\($0).1 | 17422167\($0).25" }, lines { "45733.5\($0)" },
        lines("node  time") { "n\($0 % 2)    17422167\($0)" },
    ]
    static let ping = [
        lines("PING a.test (127.0.0.1) 56(84) bytes of data.") { "[17422167\($0).123456] \(reply($0))" },
        lines { "Mar 17 13:05:\($0) " + ($0 == 11 ? "no answer yet for icmp_seq=11" : reply($0)) },
    ]
    static let json = [
        lines { #"{"time":"2025-03-17T13:05:\#($0)Z","a":{"host":"n\u00e9\#($0 % 2)"},"ok":true,"b":[1,null]}"# },
        lines { #"{"__REALTIME_TIMESTAMP":"17422167\#($0)000000","_HOSTNAME":"n\#($0 % 2)","MESSAGE":"up"}"# },
    ]
    static let jsonDocument = [
        lines("[") { #"{"ts":17422167\#($0),"node":"a"}"# + ($0 == 21 ? "]" : ",") },
        lines { "{\n \"time\": \($0), \"a\": [\"}\"]\n}" },
    ]
    static let log = [
        lines { "2025-03-17T13:05:\($0)+0100 fleet/n\($0 % 2)/state online" },
        lines { "Mar 17 13:05:\($0) n\($0 % 2) agent[7]: heartbeat seq=\($0 / 2)" },
        lines { "time=2025-03-17T13:05:\($0)Z level=info node=\"n\($0 % 2)\"" },
    ]
    static let dockerLog = [
        lines { #"{"log":"beat from n\#($0 % 2)\n","stream":"stdout","time":"2025-03-17T13:05:\#($0)Z"}"# }
    ]
    static let candump = [
        lines { "(17422167\($0).000100) can0 70\($0 % 2)#05" },
        lines { " (2025-03-17 13:05:\($0).000000)  can\($0 % 2)  701   [1]  05" },
    ]
    static let accessLog = [
        lines { #"127.0.0.\#($0 % 2) - - [17/Mar/2025:13:05:\#($0) +0100] "GET /ping HTTP/1.1" 200 2 "-" "curl""# }
    ]
    static let pcap: [UInt8] = {
        let packets = (10..<16).flatMap { words(1_742_216_700 + $0, 500, 44, 44) + packet }
        return words(0xA1B2_C3D4, 0x4_0002, 0, 0, 65_535, 1) + packets
    }()
    static let pcapng: [UInt8] = {
        let section = words(0x0A0D_0D0A, 28, 0x1A2B_3C4D, 1, .max, .max, 28)
        let interface = words(1, 32, 1, 65_535, 0x1_0009, 6, 0, 32)
        let packets = (10..<16).flatMap { words(6, 76, 0, 405_000, $0 * 1_000_000, 44, 44) + packet + words(76) }
        return section + interface + packets
    }()
    static func gzip() throws -> [UInt8] { try repositoryFile("Tests/Programs/FuzzTests/Seeds/two-members.csv.gz") }

    static func all() throws -> [[UInt8]] {
        try [csv, table, ping, json, jsonDocument, log, dockerLog, candump, accessLog].joined() + [
            pcap, pcapng, gzip(),
        ]
    }

    private static func reply(_ number: Int) -> String {
        "64 bytes from a.test (127.0.0.1): icmp_seq=\(number) ttl=64 time=0.5 ms"
    }

    /// Ethernet, IPv4, and UDP, with two bytes of data.
    private static let packet: [UInt8] = [
        2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0,
        0x45, 0, 0, 30, 0, 0, 0, 0, 64, 17, 0, 0, 127, 0, 0, 2, 127, 0, 0, 1,
        0, 7, 0, 7, 0, 10, 0, 0, 1, 2,
    ]

    private static func words(_ values: UInt32...) -> [UInt8] {
        var writer = BinaryWriter()
        for value in values { writer.write(value) }
        return writer.bytes
    }

    private static func lines(_ header: String? = nil, _ line: (Int) -> String) -> [UInt8] {
        Array((([header].compactMap(\.self) + (10..<22).map(line)).joined(separator: "\n") + "\n").utf8)
    }
}
