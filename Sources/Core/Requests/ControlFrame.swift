import PhiEvents

/// A request to the service as sent on the wire: `{"id": 1, "do": "events", "since": 41}`.
///
/// The fields are not validated. `request()` validates them and returns the request.
package struct ControlFrame: Codable, Hashable, Sendable {
    /// The known requests.
    package enum Action: String, Hashable, Sendable, CaseIterable {
        case status, nodes, events, snapshot, explain, tune
        case whatIf = "what-if"
        case pause, resume, forget, record, history, overview, groups, incidents, availability, backup, wait, suggest
        case members
        case pauseAlerts = "pause-alerts"
    }
    /// The fields of `pause` that say what kind of pause it is.
    package struct PauseFlags: Hashable, Sendable {
        /// End with the third heartbeat after the node's next start.
        package var untilHeard: Bool?
        /// The node pauses itself, and stays a member.
        package var own: Bool?
    }
    /// The fields that say how nodes are listed.
    package struct Listing: Hashable, Sendable {
        /// `nodes`: only nodes with one of these traits.
        package var having: [String]?
        /// `nodes`: only these fields of each node.
        package var fields: [String]?
        /// `overview`: what the nodes are sorted by.
        package var order: String?
        /// `overview`: whether to give the review in place of the totals.
        package var review: Bool?
    }
    /// An integer that is returned with the reply; 0 if the request has none.
    package var id: Int64
    /// Name of the request. A service answers a name that it does not know with an error.
    package var action: String
    /// `events`, `snapshot`: only events after this sequence.
    package var since: UInt64?
    /// `events`, `snapshot`: epoch of the log that `since` refers to.
    package var epoch: UInt64?
    /// `events`, `snapshot`: only topics with this prefix.
    package var prefix: String?
    /// `nodes`, `history`, `incidents`, `backup`: the cursor to continue from.
    package var cursor: Int?
    /// Maximum number of items per answer.
    package var limit: Int?
    /// The node concerned, as `group/name`.
    package var node: String?
    /// `history`, `availability`: only from this instant on, and before the second one. For `backup`, `from` names the copy.
    package var from: Timestamp?
    package var to: Timestamp?
    /// `history`, `pause`, `resume`, `forget`: the nodes whose names match this pattern.
    package var nodes: String?
    /// `tune`, `what-if`, `history`: the group concerned.
    package var group: String?
    /// `tune`, `what-if`, `history`: the level concerned.
    package var level: String?
    /// `tune`, `what-if`: the policy to set or to try, in the notation of `Policy`.
    package var policy: String?
    /// `tune`: remove the policy that was set.
    package var unset: Bool?
    /// `pause`, `availability`: the duration in seconds.
    package var seconds: Double?
    /// `pause`, `resume`, `forget`: only nodes with all of these labels, as `name=value` or `name`.
    package var labels: [String]?
    package var pauseFlags = PauseFlags()
    /// `pause`: the reason, for people.
    package var reason: String?
    /// `record`: true starts a recording, false ends it.
    package var on: Bool?
    /// `nodes`: only nodes in this state.
    /// `events`, `snapshot`, `wait`: of the transitions, only those into or out of this state, or of several with commas.
    /// `forget`: only nodes in this state, or in one of several with commas.
    package var state: String?
    package var listing = Listing()
    /// `availability`: the number of parts of each bar.
    package var buckets: Int?
    /// `availability`: the number of last outages of each node.
    package var outages: Int?

    private enum CodingKeys: String, CodingKey {
        case id, since, epoch, prefix, cursor, limit, node, group, level, policy, unset, seconds, reason, on, own
        case from, to, nodes, labels, state, fields, order, buckets, outages, having, review
        case untilHeard = "until_heard"
        case action = "do"
    }

    package init(id: Int64, action: String) { (self.id, self.action) = (id, action) }

    package init(from decoder: any Decoder) throws {
        let object = try decoder.container(keyedBy: CodingKeys.self)
        id = try object.decodeIfPresent(Int64.self, forKey: .id) ?? 0
        action = try object.decode(String.self, forKey: .action)
        since = try object.decodeIfPresent(UInt64.self, forKey: .since)
        epoch = try object.decodeIfPresent(UInt64.self, forKey: .epoch)
        prefix = try object.decodeIfPresent(String.self, forKey: .prefix)
        cursor = try object.decodeIfPresent(Int.self, forKey: .cursor)
        limit = try object.decodeIfPresent(Int.self, forKey: .limit)
        node = try object.decodeIfPresent(String.self, forKey: .node)
        group = try object.decodeIfPresent(String.self, forKey: .group)
        level = try object.decodeIfPresent(String.self, forKey: .level)
        policy = try object.decodeIfPresent(String.self, forKey: .policy)
        unset = try object.decodeIfPresent(Bool.self, forKey: .unset)
        seconds = try object.decodeIfPresent(Double.self, forKey: .seconds)
        pauseFlags.own = try object.decodeIfPresent(Bool.self, forKey: .own)
        reason = try object.decodeIfPresent(String.self, forKey: .reason)
        on = try object.decodeIfPresent(Bool.self, forKey: .on)
        from = try object.decodeIfPresent(Timestamp.self, forKey: .from)
        to = try object.decodeIfPresent(Timestamp.self, forKey: .to)
        nodes = try object.decodeIfPresent(String.self, forKey: .nodes)
        labels = try object.decodeIfPresent([String].self, forKey: .labels)
        pauseFlags.untilHeard = try object.decodeIfPresent(Bool.self, forKey: .untilHeard)
        state = try object.decodeIfPresent(String.self, forKey: .state)
        listing.fields = try object.decodeIfPresent([String].self, forKey: .fields)
        listing.having = try object.decodeIfPresent([String].self, forKey: .having)
        listing.review = try object.decodeIfPresent(Bool.self, forKey: .review)
        listing.order = try object.decodeIfPresent(String.self, forKey: .order)
        buckets = try object.decodeIfPresent(Int.self, forKey: .buckets)
        outages = try object.decodeIfPresent(Int.self, forKey: .outages)
    }

    package func encode(to encoder: any Encoder) throws {
        var object = encoder.container(keyedBy: CodingKeys.self)
        try object.encode(id, forKey: .id)
        try object.encode(action, forKey: .action)
        try object.encodeIfPresent(since, forKey: .since)
        try object.encodeIfPresent(epoch, forKey: .epoch)
        try object.encodeIfPresent(prefix, forKey: .prefix)
        try object.encodeIfPresent(cursor, forKey: .cursor)
        try object.encodeIfPresent(limit, forKey: .limit)
        try object.encodeIfPresent(node, forKey: .node)
        try object.encodeIfPresent(group, forKey: .group)
        try object.encodeIfPresent(level, forKey: .level)
        try object.encodeIfPresent(policy, forKey: .policy)
        try object.encodeIfPresent(unset, forKey: .unset)
        try object.encodeIfPresent(seconds, forKey: .seconds)
        try object.encodeIfPresent(pauseFlags.own, forKey: .own)
        try object.encodeIfPresent(reason, forKey: .reason)
        try object.encodeIfPresent(on, forKey: .on)
        try object.encodeIfPresent(from, forKey: .from)
        try object.encodeIfPresent(to, forKey: .to)
        try object.encodeIfPresent(nodes, forKey: .nodes)
        try object.encodeIfPresent(labels, forKey: .labels)
        try object.encodeIfPresent(pauseFlags.untilHeard, forKey: .untilHeard)
        try object.encodeIfPresent(state, forKey: .state)
        try object.encodeIfPresent(listing.fields, forKey: .fields)
        try object.encodeIfPresent(listing.having, forKey: .having)
        try object.encodeIfPresent(listing.review, forKey: .review)
        try object.encodeIfPresent(listing.order, forKey: .order)
        try object.encodeIfPresent(buckets, forKey: .buckets)
        try object.encodeIfPresent(outages, forKey: .outages)
    }
}
