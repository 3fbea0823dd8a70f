extension String {
    /// The path with a leading `~` or `~user` replaced by the home folder, as a shell does; unchanged if that is unknown.
    package var expandingHome: String {
        guard hasPrefix("~") else { return self }
        let user = dropFirst().prefix { $0 != "/" }
        let home = user.isEmpty ? environmentValue("HOME") ?? homeFolder(of: nil) : homeFolder(of: String(user))
        return home.map { $0 + self[user.endIndex...] } ?? self
    }
}

/// The name of the user of this process; nil if the system has none for it.
package var userName: String? { field(\.pw_name, of: nil) }

private func homeFolder(of user: String?) -> String? { field(\.pw_dir, of: user) }

/// - Parameter user: Nil: the user of this process.
private func field(_ field: KeyPath<passwd, UnsafeMutablePointer<CChar>?>, of user: String?) -> String? {
    var entry = passwd()
    var found: UnsafeMutablePointer<passwd>?
    return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16_384) { buffer in
        guard let start = buffer.baseAddress else { return nil }
        if let user {
            getpwnam_r(user, &entry, start, buffer.count, &found)
        } else {
            getpwuid_r(getuid(), &entry, start, buffer.count, &found)
        }
        return found == nil ? nil : entry[keyPath: field].map { String(cString: $0) }
    }
}
