/// The user who owns a socket on this machine.
package struct LocalUser: Hashable, Sendable, CustomStringConvertible {
    package let id: uid_t
    /// The groups of the process that has connected. Linux tells them only for a Unix socket.
    let processGroups: [gid_t]

    package init(id: uid_t, processGroups: [gid_t] = []) {
        self.id = id
        self.processGroups = processGroups
    }

    /// The user's name, or the number if the system has no name for it.
    package var description: String { account?.name ?? "\(id)" }

    /// Reads the system's databases of users and groups at each call, so that a change applies at once.
    package func isMember(of group: gid_t) -> Bool {
        if processGroups.contains(group) { return true }
        guard let account else { return false }
        // Not getgrouplist(3), which asks a directory server even about local users and groups.
        return account.group == group || UserGroup(id: group)?.members.contains(account.name) == true
    }

    private var account: (name: String, group: gid_t)? {
        var entry = passwd()
        var found: UnsafeMutablePointer<passwd>?
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16_384) { buffer in
            guard let start = buffer.baseAddress else { return nil }
            getpwuid_r(id, &entry, start, buffer.count, &found)
            return found == nil ? nil : (String(cString: entry.pw_name), entry.pw_gid)
        }
    }
}

/// An entry in the system's database of groups.
package struct UserGroup {
    package let name: String
    /// The users who have it as a supplementary group.
    let members: [String]

    package init?(id: gid_t) {
        var entry = group()
        var found: UnsafeMutablePointer<group>?
        let buffer = UnsafeMutablePointer<CChar>.allocate(capacity: Self.maxSize)
        defer { buffer.deallocate() }
        getgrgid_r(id, &entry, buffer, Self.maxSize, &found)
        guard found != nil else { return nil }
        name = String(cString: entry.gr_name)
        var members: [String] = []
        while let member = entry.gr_mem[members.count] { members.append(String(cString: member)) }
        self.members = members
    }

    private static let maxSize = 1 << 20  // bytes; enough for tens of thousands of members
}
