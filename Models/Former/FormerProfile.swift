/// Reads the two keys that have other names in a profile of version 0.1.0.
enum FormerProfile {
    private enum CalibrationKeys: String, CodingKey { case decades }

    /// The tables of lateness under their present names.
    static func renaming(_ tables: [String: [[Int]]]) -> [String: [[Int]]] {
        var tables = tables
        if let bursts = tables.removeValue(forKey: "patches"), tables["bursts"] == nil { tables["bursts"] = bursts }
        return tables
    }

    /// The errors of a calibration; nil if it lacks their former key.
    static func log10Errors(from decoder: any Decoder) throws -> [String: Double]? {
        try decoder.container(keyedBy: CalibrationKeys.self).decodeIfPresent([String: Double].self, forKey: .decades)
    }
}
