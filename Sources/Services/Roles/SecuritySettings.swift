import PhiInvitations
import PhiZeroMQ

/// How a service protects its ports, as its user stated it.
package struct SecuritySettings: Hashable, Sendable {
    /// The file with the secret key of the service; nil: its sockets use no keys.
    package var key: String?
    /// The folder with the role files.
    package var roles: String?
    /// The file with the key that `previousEndpoints` have, while peers change to `key`.
    package var previousKey: String?
    package var previousEndpoints: [Endpoint] = []
    /// Permissions of `ipc://` sockets.
    package var ipcMode: UInt16 = 0o600
    /// Whether other machines may connect without keys and tokens.
    package var isInsecure = false

    /// Where invited machines connect; nil if none do.
    package var listen: DetectorAddress?
    /// Whether the key was made for `listen`. The other endpoints then stay as they would be without it.
    package internal(set) var isKeyOnlyForListen = false
    /// The same for the role files.
    package internal(set) var areRolesOnlyForListen = false
    /// The state directory of a detector.
    package internal(set) var state: String?
    /// The role files of the state directory, if they apply beside `roles`.
    package internal(set) var rolesOfState: String?
    /// The file with the key that the invitations expect at `listen`, if that is not `key`.
    package internal(set) var listenKey: String?
    /// Whether an earlier start with `listen` has given out keys, and this start has no `listen`.
    package internal(set) var hasFormerKeys = false

    package init() {}

    /// Whether the service can get keys, and then has ZeroMQ endpoints at which only the user of a peer decides.
    package var mayCheckLocalUsers: Bool {
        (roles != nil || hasFormerKeys) && !isInsecure && (key == nil || isKeyOnlyForListen)
    }

    /// The whole path of the key that invited machines expect, or else of the service's key.
    package var fileOfMainKey: String? { (listenKey ?? key).map(KeyFolder.absolute) }

    /// Where a user finds a role file, for advice.
    package func place(of role: Role) -> String {
        areRolesOnlyForListen
            ? "keys/roles/\(role.rawValue) in the state directory" : "the file '\(role.rawValue)' of --roles"
    }

    /// Why the settings do not fit together; nil if they do.
    package var mistake: String? {
        if key != nil, roles == nil {
            return
                "a key needs role files, which say who may connect: add --roles or security.roles; 'phi keygen --init DIR' makes both"
        }
        if (previousKey == nil) != previousEndpoints.isEmpty || previousKey != nil && key == nil {
            return
                "security.previous_key needs security.key, and security.previous_endpoints with the endpoints that keep the old key"
        }
        return nil
    }
}

/// Keys, role files, or settings that a service cannot use.
package struct InvalidSecurity: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
