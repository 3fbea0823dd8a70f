extension EffectiveConfiguration {
    /// The keys that say where a detector runs, and not how it judges and alerts.
    private static let keysOfMachine: Set<Substring> = [
        "listen", "heartbeats", "connect", "probe", "shard", "events", "control", "external_url", "state", "record",
        "limits", "http",
        "cluster", "security", "insecure", "log", "log_level",
    ]

    /// By their keys at the top, the settings that all detectors of a cluster should share. They have no secrets and no origins.
    package var commonSettings: [String: [String]] {
        var settings: [String: [String]] = [:]
        var key: Substring = ""
        for line in yaml.flatMap({ $0.split(separator: "\n") }) where !line.drop(while: \.isWhitespace).hasPrefix("#") {
            if line.first?.isLetter == true { key = line.prefix { $0 != ":" } }
            guard !Self.keysOfMachine.contains(key) else { continue }
            settings[String(key), default: []].append(String(line.split(separator: "  # ").first ?? line))
        }
        return settings
    }
}
