import PhiInvitations
import PhiPlatform

/// The fingerprints of the revoked invitations, one in each line of the file `revoked` of a state directory.
///
/// The file is outside the directory `keys`, so that an older copy of that directory revives no key.
package struct Revocations: Sendable {
    private let state: String
    var path: String { "\(state)/revoked" }

    package init(inState state: String) { self.state = state }

    package func read() throws(InvalidSecurity) -> Set<String> {
        Set(try RoleFolder.text(of: path).split(whereSeparator: \.isWhitespace).map(String.init))
    }

    func add(_ fingerprints: some Sequence<String>) throws {
        let known = try read()
        let all = known.union(fingerprints)
        guard all != known else { return }
        // Root revokes, and the detector, which has made the directory `keys`, must read the file.
        try replaceFile(
            at: path, with: all.sorted().map { $0 + "\n" }.joined(), permissions: 0o600,
            ownedLike: KeyFolder(inState: state).path)
    }
}
