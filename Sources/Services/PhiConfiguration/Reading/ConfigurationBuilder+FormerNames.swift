import PhiHeartbeatProtocol

// Keys and variables under their names of version 0.1.0.

extension ConfigurationBuilder {
    /// The present name of a key or variable. Notes the use of a former name.
    ///
    /// - Parameters:
    ///   - valid: The present names that are valid where this one is.
    ///   - isSet: Whether a name has a value there.
    /// - Returns: Nil, after reporting it, if both names have a value.
    mutating func presentName(
        of name: String, in place: FormerName.Place, at location: SourceLocation, valid: some Sequence<String>,
        isSet: (String) -> Bool
    ) -> String? {
        let found = FormerName.all.first { $0.place == place && $0.former == name && valid.contains($0.present) }
        guard let found else { return name }
        guard isSet(name) else { return found.present }
        guard !isSet(found.present) else {
            report(
                location, "\"\(name)\" is the former name of \"\(found.present)\", and both are set: remove \"\(name)\""
            )
            return nil
        }
        if formerNames[found] == nil { formerNames[found] = location }
        return found.present
    }

    /// One warning about all former names; none if there are none.
    var formerNameWarnings: [String] {
        let uses = FormerName.all.compactMap { name in
            formerNames[name].map { (name: name, location: name.place == .variable ? nil : $0.description) }
        }
        return FormerName.warning(about: uses).map { [$0] } ?? []
    }
}
