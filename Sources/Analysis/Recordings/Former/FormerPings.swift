import PhiAccrual

/// Joins the two parts in which formats 7 to 12 have a ping: a record with its details, and then a heartbeat with a flag.
struct FormerPings {
    private var described: JobPing?
    /// The further inputs of the last record.
    private var pending: ArraySlice<DetectorInput> = []

    /// Keeps the details for the report in the next record.
    mutating func describe(_ ping: JobPing) { described = ping }

    /// - Returns: The first input of the record. Get the others from `dequeue`.
    mutating func convert(_ input: DetectorInput) -> DetectorInput? {
        guard case .heartbeats(let frames, let now) = input, frames.contains(where: \.isPing) else { return input }
        if let described = described.take(), frames.map(\.key) == [described.key] {
            return .ping(JobPing(inFormOf: frames[0], described.details), at: now)
        }
        pending = DetectorInput.separatingPings(in: frames, at: now)[...]
        return dequeue()
    }

    mutating func dequeue() -> DetectorInput? { pending.popFirst() }
}
