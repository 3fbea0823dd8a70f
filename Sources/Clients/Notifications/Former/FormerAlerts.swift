// Version 0.3 sent alerts under keys without a scope, and its ledgers have no keys. Such an alert may still be open at its receiver.
// It is replaced by an alert with a scope, and then ends under the key that the receiver knows.

extension AlertKey {
    static var former: AlertKey { AlertKey(scope: "") }

    var isFormer: Bool { scope == Self.former.scope }

    /// The scope as receivers and ledgers have it.
    var sentScope: String? { isFormer ? nil : scope }
}

extension AlertRecord {
    /// Gives a record of version 1 the key under which it was sent.
    mutating func addFormerKey(for traits: Traits) {
        let isOfVersion1 = digest == nil && key == nil
        guard traits.keepsAlerts, isOfVersion1, wasSent else { return }
        key = .former
        group = traits.routesByGroup ? incident.group : nil
    }
}

extension Alert.ID {
    /// An alert with a former key has an id that no present alert has, so its incident gets a new one. No node has a `/` in its name.
    func sent(under key: AlertKey?) -> Alert.ID {
        guard key?.isFormer == true else { return self }
        return Alert.ID(incident: incident, group: group, node: "/\(node ?? "")")
    }
}
