import PhiArrivals

/// Recognises files that Phi does not read, to name the command that exports their arrivals.
enum ForeignFormat {
    private struct Kind {
        var name, command: String
        var magic: [UInt8]
        var offset = 0
        /// What its first bytes also contain.
        var mark: StaticString = ""

        init(_ name: String, _ magic: String, at offset: Int = 0, with mark: StaticString = "", _ command: String) {
            (self.name, self.command, self.offset, self.mark) = (name, command, offset, mark)
            self.magic = magic.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) }
        }
    }

    private static let zip = "PK\u{3}\u{4}", sqlite = "SQLite format 3\0"
    private static let sheet = "soffice --headless --convert-to csv FILE, or save it as CSV"
    private static let excel = "an Excel spreadsheet (xlsx)"
    private static let tshark = "editcap FILE capture.pcapng"

    /// The first one that matches counts. Each character of a magic number is one byte.
    private static let kinds = [
        Kind("an OpenDocument spreadsheet (ods)", zip, with: "opendocument", sheet),
        Kind(excel, zip, with: "[Content_Types].xml", sheet), Kind(excel, zip, with: "xl/", sheet),
        Kind(excel, zip, with: "_rels/", sheet), Kind(excel, zip, with: "docProps/", sheet),
        Kind("a zip archive", zip, "unzip -p FILE > trace"),
        Kind("an Excel spreadsheet (xls)", "\u{D0}\u{CF}\u{11}\u{E0}", sheet),
        Kind("a ROS bag", "#ROSBAG V", "rostopic echo -b FILE -p /TOPIC > trace.csv"),
        Kind("an MCAP file, such as a ROS 2 bag", "\u{89}MCAP", "mcap cat FILE > trace.log"),
        Kind(
            "an SQLite database", sqlite,
            "sqlite3 -header -csv FILE 'select * from TABLE' > trace.csv; for a ROS 2 bag, "
                + "'select timestamp, name as topic from messages join topics on topics.id = topic_id'"),
        Kind("a Parquet file", "PAR1\u{15}", "duckdb -csv -c \"from read_parquet('FILE')\" > trace.csv"),
        Kind("an Arrow file", "ARROW1\0", "pandas.read_feather('FILE').to_csv('trace.csv') in Python"),
        Kind("an HDF5 file", "\u{89}HDF\r\n", "pandas.read_hdf('FILE').to_csv('trace.csv') in Python"),
        Kind("a NumPy array", "\u{93}NUMPY", "numpy.savetxt('trace.csv', numpy.load('FILE')) in Python"),
        Kind("a journal of systemd", "LPKSHHRH", "journalctl --file FILE -o json > trace.json"),
        Kind("an event log of Windows", "ElfFile\0", "Get-WinEvent -Path FILE | Export-Csv trace.csv in PowerShell"),
        Kind("a CAN log of Vector (BLF)", "LOGG\u{90}\0", "python3 -m can.logconvert FILE trace.log"),
        Kind("a measurement file (MDF)", "MDF     ", "python3 -m can.logconvert FILE trace.log, if it has CAN frames"),
        Kind("a flight log of PX4", "ULog\u{1}\u{12}5", "ulog2csv FILE"),
        Kind("a capture of snoop", "snoop\0\0\0", tshark), Kind("a capture of Network Monitor", "GMBU\0", tshark),
        Kind("compressed with zstd", "(\u{B5}/\u{FD}", "zstd -dc FILE > trace"),
        Kind("compressed with xz", "\u{FD}7zXZ\0", "xz -dc FILE > trace"),
        Kind("compressed with bzip2", "BZh", with: "1AY&SY", "bzip2 -dc FILE > trace"),
        Kind("compressed with lz4", "\u{4}\"M\u{18}", "lz4 -dc FILE > trace"),
        Kind("a 7-Zip archive", "7z\u{BC}\u{AF}", "7z x FILE"),
        Kind("a tar archive", "ustar", at: 257, with: "\0\0\0\0\0\0", "tar -xf FILE"),
    ]

    /// - Throws: If the first bytes are those of such a file.
    static func refuse(magic: [UInt8]) throws(TraceError) {
        guard !magic.dropFirst().starts(with: "PHIREC\n".utf8) else {
            throw TraceError(
                "this is a recording, which cannot be read from a pipe, from standard input, in gzip, or in a scenario: "
                    + "unpack it and give its file or directory, or make it a trace with 'phi record --csv'")
        }
        let kind = magic.withUnsafeBytes { magic in
            kinds.first { magic.dropFirst($0.offset).starts(with: $0.magic) && magic.has($0.mark) }
        }
        guard let kind else { return }
        throw TraceError("the file is \(kind.name), which Phi does not read: convert it with \(kind.command)")
    }

    /// - Throws: If the lines are such a text, with the way in which its program writes what Phi does read.
    static func refuse(_ head: TraceHead) throws(TraceError) {
        guard let reason = head.meanings(reason).prefix(3).compactMap(\.self).first else { return }
        throw TraceError("the file has \(reason)")
    }

    private static func reason(_ line: UnsafeRawBufferPointer) -> String? {
        if line.starts(with: "-[ RECORD ") || line.starts(with: "***") && line.stripped(of: "* ").spells("1. row") {
            return "each cell of a table on a line of its own: export it with psql --csv and without -x, "
                + "or with mysql --batch and without \\G"
        }
        if line.starts(with: "{__name__=") {
            return "series as 'promtool tsdb dump' writes them: export them with 'promtool tsdb dump-openmetrics'"
        }
        if line.starts(with: "{'") || line.starts(with: "[{'") {
            return "objects with single quotes, as Python prints them, which are no JSON: write each with json.dumps"
        }
        return nil
    }
}
