/// Lets nodes with equal labels share their memory. Labels take more of it than anything else that is kept of a node that is gone.
package struct LabelPool: Sendable {
    /// Labels come from the network. Each node keeps its own alive, so this limits only the search for equal ones.
    private static let capacity = 4096
    private var known: Set<[String: String]> = []

    package init() {}

    /// - Returns: Labels with the same bytes.
    package mutating func shared(_ labels: [String: String]) -> [String: String] {
        if known.count >= Self.capacity { known.removeAll(keepingCapacity: true) }
        let found = known.insert(labels).memberAfterInsert
        // `String` counts different bytes that look the same as equal.
        let hasSameBytes = labels.allSatisfy { name, value in
            guard let index = found.index(forKey: name) else { return false }
            return found[index].key.utf8.elementsEqual(name.utf8) && found[index].value.utf8.elementsEqual(value.utf8)
        }
        return hasSameBytes ? found : labels
    }
}
