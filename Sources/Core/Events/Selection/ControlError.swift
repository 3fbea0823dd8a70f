import PhiAccrual

/// Why a request failed: a code for programs, a sentence for people.
public struct ControlError: Codable, Hashable, Sendable, Error, CustomStringConvertible {
    /// The kind of failure.
    public enum Code: String, Codable, Hashable, Sendable {
        /// The request is not a JSON object, or a field is missing, invalid, or of the wrong type.
        case malformed
        /// The service does not know this request.
        case unknownRequest = "unknown-request"
        /// The service does not know this node, or the text does not name a node.
        case unknownNode = "unknown-node"
        /// No node matches the request.
        case noMatch = "no-match"
        /// The requested events are no longer in the log, or not yet.
        case gone
        /// The sequence belongs to another log.
        case otherEpoch = "other-epoch"
        /// The service does not have this level.
        case unknownLevel = "unknown-level"
        /// The policy is invalid, or this service's detector cannot follow it.
        case invalidPolicy = "invalid-policy"
        /// The key of the client lacks the right for this request.
        case forbidden
        /// Other requests occupy what this one needs. Try again later.
        case busy
        /// The request is valid, but was not carried out. The message gives the reason.
        case refused
    }
    /// The kind of failure, for programs.
    public var code: Code
    /// One sentence for people: what was wrong, and what would be right.
    public var message: String
    package init(_ code: Code, _ message: String) { (self.code, self.message) = (code, message) }
    public var description: String { message }

    private enum CodingKeys: String, CodingKey { case code, message }
    public init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        // A code of a later version becomes `refused`. The message still explains the error.
        code = Code(rawValue: try object.decode(String.self, forKey: .code)) ?? .refused
        message = try object.decode(String.self, forKey: .message)
    }
}

extension NodeIdentity {
    /// Parses `group/name`.
    /// - Throws: `.unknownNode` for any other text.
    package init(writtenAs text: String) throws(ControlError) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, let identity = try? NodeIdentity(group: parts[0], name: parts[1]) else {
            throw ControlError(
                .unknownNode,
                "\"\(text.escapingControls)\" is not a node: write its group and name, such as edge/edge-1")
        }
        self = identity
    }
}
