/// The address of a node's machine, or of its proxy. Nodes with the same one can fail together, so incidents treat it as a label.
package struct SharedAddress: Hashable, Sendable {
    /// An IP address, or the name of a probed host.
    package let host: String
    package let isProxy: Bool

    /// A proxy has a name of its own, because it often runs on a machine that has nodes too.
    package var labelName: String { isProxy ? "proxy" : "address" }

    package init(_ host: String, isProxy: Bool = false) {
        self.host = host
        self.isProxy = isProxy
    }

    package init?(_ transition: TransitionMessage) {
        guard let host = transition.address else { return nil }
        self.init(host, isProxy: transition.isForwarded)
    }

    /// Reads a transition without parsing all of it. The address is its first field, so a label of that name cannot mislead.
    package init?(_ event: StoredEvent) {
        let start = #"{"address":""#.utf8
        guard event.json.starts(with: start) else { return nil }
        let host = event.json.dropFirst(start.count).prefix { $0 != UInt8(ascii: "\"") }
        self.init(String(decoding: host, as: UTF8.self), isProxy: event.json(after: #""forwarded":true"#) != nil)
    }

    /// The address that an incident is about; nil if its subject is something else, such as a real label of the same name.
    ///
    /// - Parameter labels: Those of each of its nodes.
    package init?(subject: String, ofNodesWith labels: some Sequence<[String: String]>) {
        let host = String(subject.drop { $0 != "=" }.dropFirst())
        self.init(host, isProxy: subject.hasPrefix("proxy="))
        let name = labelName
        guard subject == "\(name)=\(host)", !labels.contains(where: { $0[name] == host }) else { return nil }
    }
}

extension TransitionMessage {
    package mutating func note(_ address: SharedAddress?) {
        reports.address = address?.host
        reports.isForwarded = address?.isProxy == true ? true : nil
    }
}
