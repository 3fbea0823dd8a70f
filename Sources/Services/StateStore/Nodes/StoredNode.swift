import PhiAccrual

/// The learned state of one node.
package struct StoredNode: Hashable, Sendable {
    package var key: NodeKey
    /// Nil until the node announces its name.
    package var identity: NodeIdentity?
    /// Model and version that wrote the state. Another model cannot read it and starts from scratch.
    package var model: String
    package var state: [UInt8]
    /// Arrival of the last heartbeat, in Unix nanoseconds.
    package var lastArrival: Int64

    package init(key: NodeKey, identity: NodeIdentity?, model: String, state: [UInt8], lastArrival: Int64) {
        (self.key, self.identity, self.model) = (key, identity, model)
        (self.state, self.lastArrival) = (state, lastArrival)
    }
}

/// The state learned jointly from the nodes of one group.
package struct StoredGroup: Hashable, Sendable {
    package var group: String
    /// Model and version that wrote the state.
    package var model: String
    package var state: [UInt8]

    package init(group: String, model: String, state: [UInt8]) {
        (self.group, self.model, self.state) = (group, model, state)
    }
}

/// The last published life of a node that was started again.
package struct StoredLife: Hashable, Sendable {
    package var key: NodeKey
    package var life: UInt32
    /// How often it was started again.
    package var restarts: UInt32
    package var incarnation: UInt32

    package init(key: NodeKey, life: UInt32, restarts: UInt32, incarnation: UInt32) {
        (self.key, self.life, self.restarts, self.incarnation) = (key, life, restarts, incarnation)
    }
}

extension StoredLife: StoredRow {
    var columns: [StoredValue] { [.key(key), .number(life), .number(restarts), .number(incarnation)] }
    init(from row: inout RowReader) throws(StoreDamage) {
        (key, life) = (try row.key(), try row.integer())
        (restarts, incarnation) = (try row.integer(), try row.integer())
    }
}

extension StoredNode: StoredRow {
    var columns: [StoredValue] {
        [
            .key(key), .name(identity?.group), .name(identity?.name), .text(model), .bytes(state),
            .number(lastArrival),
        ]
    }
    init(from row: inout RowReader) throws(StoreDamage) {
        (key, identity) = (try row.key(), try row.identity())
        (model, state, lastArrival) = (try row.text(), try row.bytes(), try row.integer())
    }
}

extension StoredGroup: StoredRow {
    var columns: [StoredValue] { [.text(group), .text(model), .bytes(state)] }
    init(from row: inout RowReader) throws(StoreDamage) {
        (group, model, state) = (try row.text(), try row.text(), try row.bytes())
    }
}
