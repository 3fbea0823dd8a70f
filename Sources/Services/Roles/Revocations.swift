import PhiInvitations
import PhiPlatform

/// The fingerprints of the revoked invitations, one in each line of the file `revoked` of a state directory.
///
/// The file is outside the directory `keys`, so that an older copy of that directory revives no key.
package struct Revocations: Sendable {
    let path: String

    package init(inState state: String) { path = "\(state)/revoked" }

    package func read() throws(InvalidSecurity) -> Set<String> {
        Set(try RoleFolder.text(of: path).split(whereSeparator: \.isWhitespace).map(String.init))
    }

    func add(_ fingerprints: some Sequence<String>) throws {
        let known = try read()
        let all = known.union(fingerprints)
        if all != known { try replaceFile(at: path, with: all.sorted().map { $0 + "\n" }.joined(), permissions: 0o644) }
    }
}
