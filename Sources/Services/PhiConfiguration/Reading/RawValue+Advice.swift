// What people write because other programs understand it.

extension RawValue {
    static let adviceOnSchedules = "put the schedule in quotes, as in '*/5 * * * *'"
    static let adviceOnVariables = "Phi does not replace variables: \(adviceOnSecrets)"
    private static let adviceOnSecrets =
        "put a secret into a file, and write file:PATH, or only the path for a key that ends in _file"

    static let adviceOnTags =
        "tags such as !secret are not supported: \(adviceOnSecrets); put a value that begins with ! in quotes"

    /// Where a value in these receivers or targets refers to a variable. The value itself may be a secret.
    var variableReferences: [SourceLocation] {
        switch content {
        case .nothing: return []
        case .text(let text):
            let hasVariable = text.contains("${") || text.wholeMatch(of: /\$[A-Z_][A-Z0-9_]*/) != nil
            return hasVariable ? [location] : []
        case .list(let items): return items.flatMap(\.variableReferences)
        case .mapping(let entries):
            // The shell replaces the variables of a command.
            return entries.filter { $0.key != "exec" }.flatMap(\.value.variableReferences)
        }
    }
}
