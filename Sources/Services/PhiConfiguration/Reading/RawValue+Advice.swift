// What people write because other programs understand it.

extension RawValue {
    static let adviceOnSchedules = "put the schedule in quotes, as in '*/5 * * * *'"
    static let adviceOnVariables = "Phi does not replace variables: \(adviceOnSecrets)"
    private static let adviceOnSecrets =
        "put a secret into a file, and write file:PATH, or only the path for a key that ends in _file"

    /// A warning for each tag, and for each variable in a receiver. None repeats a value, which may be a secret.
    func foreignNotations(isInReceiver: Bool = false) -> [ConfigurationProblem] {
        if hasForeignTag {
            return [
                ConfigurationProblem(
                    location,
                    "Phi ignores tags such as !secret, and takes the text after them as it is: \(Self.adviceOnSecrets)")
            ]
        }
        switch content {
        case .nothing: return []
        case .text(let text):
            let hasVariable = isInReceiver && (text.contains("${") || text.hasPrefix("$"))
            return hasVariable ? [ConfigurationProblem(location, Self.adviceOnVariables)] : []
        case .list(let items): return items.flatMap { $0.foreignNotations(isInReceiver: isInReceiver) }
        case .mapping(let entries):
            // The shell replaces the variables of a command.
            return entries.flatMap {
                $0.value.foreignNotations(isInReceiver: $0.key == "notify" || isInReceiver && $0.key != "exec")
            }
        }
    }
}
