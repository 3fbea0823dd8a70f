import ArgumentParser
import PhiAccrual
import PhiRequests

/// A change of a policy as the user writes it, with an optional level: `after=7s` or `evict=mistakes=1/30d`.
struct PolicySetting {
    /// Nil for the first level.
    let level: String?
    let edit: PolicyEdit

    init(_ text: String) throws {
        var policy = text[...]
        // Only a level puts a second '=' before the first comma.
        let hasLevel = text.prefix { $0 != "," }.count { $0 == "=" } > 1
        if hasLevel, let equals = text.firstIndex(of: "=") {
            level = text[..<equals].trimmedSetting
            policy = text[equals...].dropFirst()
        } else {
            level = nil
        }
        do { edit = try PolicyEdit(parsing: String(policy)) } catch { throw ValidationError(error.message) }
    }
}

/// The option with which `phi tune` and `phi replay` set a threshold.
struct ThresholdOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Suspect a node when φ reaches this number, within the level's minimum and maximum timeout. 'auto' lets the threshold adapt again. "
                + "For another level than the first, give a value such as evict=6.", valueName: "phi"))
    var threshold: String?

    /// The threshold together with another setting, which may add bounds.
    func setting(with other: PolicySetting?) throws -> PolicySetting? {
        guard let threshold else { return other }
        let parts = threshold.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let level = parts.count == 2 ? parts[0] : other?.level
        var text = "threshold=\(parts[parts.count - 1])"
        if let other {
            guard case .bounds = other.edit, other.level == nil || other.level == level else {
                throw ValidationError("--threshold can be combined only with after= and within= of the same level")
            }
            text += ",\(other.edit)"
        }
        if (try? Duration(parsing: threshold)) != nil, Double(threshold) == nil {
            throw ValidationError(
                "--threshold is a value of φ, such as 4, or 'auto': for a time, use the setting timeout=\(threshold)")
        }
        return try PolicySetting(level.map { "\($0)=\(text)" } ?? text)
    }
}
