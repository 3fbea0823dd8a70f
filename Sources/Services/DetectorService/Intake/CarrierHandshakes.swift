import PhiAccrual
import PhiEvents

/// Finds the declaration of a carrier in the handshake of a connection.
///
/// In ZMTP, the case of a property's name does not matter (RFC 23 and RFC 37). But libzmq finds only the exact spelling, and cannot
/// list the names. Trying all 2,048 spellings would slow down the start of a fleet that has a connection for each node. So each
/// connection is asked for the usual spellings, and for all the others once it has named a second node.
struct CarrierHandshakes {
    typealias ConnectionID = Connections.ConnectionID

    private enum Search {
        case awaitsSecondNode(first: NodeKey)
        /// The spelling is nil if the handshake has none.
        case done(spelling: String?)
    }
    private var searches: [ConnectionID: Search] = [:]

    private static let name = CarrierDeclaration.property
    private static let usualSpellings = [name, name.lowercased(), name.uppercased()]
    private static let allSpellings = name.reduce([""]) { beginnings, letter in
        Set([letter.lowercased(), letter.uppercased()]).sorted().flatMap { next in beginnings.map { $0 + next } }
    }

    /// - Parameter key: The node or job that the frame names.
    mutating func declaresCarrier(
        _ message: borrowing some IncomingFrame & ~Copyable, naming key: NodeKey, at id: ConnectionID
    ) -> Bool {
        if Self.spelling(among: Self.usualSpellings, in: message) != nil { return true }
        switch searches[id] {
        case nil:
            searches[id] = .awaitsSecondNode(first: key)
            return false
        case .awaitsSecondNode(let first):
            guard key != first else { return false }
            let spelling = Self.spelling(among: Self.allSpellings, in: message)
            searches[id] = .done(spelling: spelling)
            return spelling != nil
        case .done(let spelling):
            guard let spelling else { return false }
            return Self.spelling(among: [spelling], in: message) != nil
        }
    }

    /// The system gives the descriptor of a closed connection to the next one.
    mutating func note(_ changes: [Connections.Change]) {
        for change in changes {
            switch change {
            case .opened(let id), .closed(let id): searches[id] = nil
            }
        }
    }

    private static func spelling(among spellings: [String], in message: borrowing some IncomingFrame & ~Copyable)
        -> String?
    {
        for spelling in spellings {
            if let value = message.property(spelling), CarrierDeclaration(rawValue: value) != nil { return spelling }
        }
        return nil
    }
}
