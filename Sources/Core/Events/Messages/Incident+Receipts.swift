extension Incident {
    /// Whether one receiver has been told of an open incident.
    package struct Receipt: Codable, Hashable, Sendable {
        package enum State: String, Codable, Sendable { case delivered, waiting, failing }

        /// Of the receiver.
        package let name: String
        package let state: State

        package init(name: String, state: State) {
            self.name = name
            self.state = state
        }
    }
}

/// A type of its own, because each list needs its own way into JSON.
package struct Receipts: Hashable, Sendable, JSONScalar {
    /// Empty if no receiver selects the incident.
    package let all: [Incident.Receipt]

    package init(_ all: [Incident.Receipt]) { self.all = all }

    package init(from decoder: any Decoder) throws { all = try [Incident.Receipt](from: decoder) }
    package func encode(to encoder: any Encoder) throws { try all.encode(to: encoder) }

    init?(reading reader: inout JSONLineReader) {
        guard reader.skip("[") else { return nil }
        var all: [Incident.Receipt] = []
        while !reader.skip("]") {
            guard all.isEmpty || reader.skip(","), reader.skip(#"{"name":"#), let name = reader.text(),
                reader.skip(#","state":"#), let state = reader.text().flatMap(Incident.Receipt.State.init),
                reader.skip("}")
            else { return nil }
            all.append(Incident.Receipt(name: name, state: state))
        }
        self.all = all
    }

    package func write(to line: inout JSONLine) {
        line.add(all) { receipt, line in
            line.begin("name" as StaticString)
            line.add(receipt.name)
            line.begin("state" as StaticString)
            line.add(receipt.state.rawValue)
        }
    }
}
