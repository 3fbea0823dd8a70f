import PhiAccrual
import PhiEvents

/// The incidents that ended, as the notices that said so.
package struct PastIncidents: Sendable {
    /// In bytes: about 20,000 incidents. Beyond it, the oldest are dropped.
    private static let maxSize = 24 << 20

    private struct Entry {
        /// Its end in Unix microseconds, made unique. So it lasts over a restart, and JavaScript can hold it.
        let cursor: Int
        let json: [UInt8]
    }
    private var entries: [Entry] = []
    private var size = 0

    mutating func append(_ json: [UInt8], at time: Int64) {
        entries.append(Entry(cursor: max(Int(time / 1000), (entries.last?.cursor ?? 0) + 1), json: json))
        size += json.capacity
        if size > Self.maxSize { removeFirst(entries.count / 8 + 1) }
    }

    mutating func remove(before time: Int64) {
        removeFirst(entries.partitioningIndex(where: { $0.cursor >= time / 1000 }))
    }

    private mutating func removeFirst(_ count: Int) {
        size -= entries.prefix(count).reduce(0) { $0 + $1.json.capacity }
        entries.removeFirst(count)
    }

    /// The last ones before a cursor, in the order of their ends, and the cursor for earlier ones, if there are any.
    package func page(before cursor: Int?, limit: Int) -> (incidents: [Incident], next: Int?) {
        let end = entries.partitioningIndex(where: { $0.cursor >= cursor ?? .max })
        let page = entries[..<end].suffix(limit)
        let incidents = page.compactMap { entry -> Incident? in
            guard case .notice(let notice)? = try? EventMessage(json: entry.json) else {
                return nil
            }
            return notice.incident
        }
        return (incidents, page.startIndex > 0 ? page.first?.cursor : nil)
    }
}
