import PhiBinaryCoding

enum GroupLimit {
    /// Maximum number of groups that learn together. Names come from the network, and each group costs some kilobytes.
    static let count = 1024
}

/// The groups of nodes: their names, their members, and when each group was last heard. `Models` has what it has learned.
///
/// Group 0 has no name. It is for nodes whose group is not known yet, and for groups beyond the limit.
struct GroupTable: Sendable {
    static var limit: Int { GroupLimit.count }

    private(set) var names = [""]
    private var numbers: [String: UInt16] = [:]
    private var members: [[Int32]] = [[]]  // slots
    private var lastArrivals: [Int64] = [.min]  // ns; of any member
    /// How much later than expected the heartbeats of each group arrived. For metrics alone, so checkpoints do not have it.
    private(set) var lateness = [DurationHistogram()]
    private var memberIndices: [Int32] = []  // per slot: the index in its group's members; −1 if it is in no group

    init() {}

    var numbersInUse: Range<UInt16> { 0..<UInt16(names.count) }

    /// Gives a new group the number of one without members, if it would not fit otherwise: of several, that of the group that was
    /// heard longest ago.
    ///
    /// - Parameter isInUse: Whether a group is needed although it has no members.
    /// - Returns: The number; nil if none changed hands.
    mutating func reassignNumber(to name: String, isInUse: (UInt16) -> Bool) -> UInt16? {
        guard names.count >= Self.limit, numbers[name] == nil else { return nil }
        let empty = numbersInUse.dropFirst().filter { members[Int($0)].isEmpty && !isInUse($0) }
        guard let number = empty.min(by: { lastArrivals[Int($0)] < lastArrivals[Int($1)] }) else { return nil }
        numbers[names[Int(number)]] = nil
        lastArrivals[Int(number)] = .min
        lateness[Int(number)] = DurationHistogram()
        (numbers[name], names[Int(number)]) = (number, name)
        return number
    }

    /// The number of the group with this name, which is added if it is new; 0 if there are too many groups.
    mutating func number(named name: String) -> UInt16 {
        if let known = numbers[name] { return known }
        guard names.count < Self.limit else { return 0 }
        let number = UInt16(names.count)
        numbers[name] = number
        names.append(name)
        members.append([])
        lastArrivals.append(.min)
        lateness.append(DurationHistogram())
        return number
    }

    // MARK: Members

    /// Adds a slot behind the last one. It is in no group.
    mutating func appendSlot() { memberIndices.append(-1) }

    /// Removes the slots from this one on, which are in no group.
    mutating func release(from slot: Int) { memberIndices.release(from: slot) }

    func isMember(_ slot: Int) -> Bool { memberIndices[slot] >= 0 }

    /// - Precondition: The slot is in no group.
    mutating func join(_ slot: Int, _ number: UInt16) {
        memberIndices[slot] = Int32(members[Int(number)].count)
        members[Int(number)].append(Int32(slot))
    }

    /// - Precondition: The slot is in this group.
    mutating func leave(_ slot: Int, _ number: UInt16) {
        let index = Int(memberIndices[slot])
        memberIndices[slot] = -1
        // The last member fills the gap.
        guard let last = members[Int(number)].popLast(), Int(last) != slot else { return }
        members[Int(number)][index] = last
        memberIndices[Int(last)] = Int32(index)
    }

    /// The slots of the members, in an order that joins and leaves determine.
    func members(of number: UInt16) -> [Int32] { members[Int(number)] }
    @inline(__always) func memberCount(of number: UInt16) -> Int { members[Int(number)].count }
    @inline(__always) func member(_ index: Int, of number: UInt16) -> Int { Int(members[Int(number)][index]) }

    // MARK: Arrivals

    @inline(__always) mutating func noteArrival(in number: UInt16, at now: Int64) { lastArrivals[Int(number)] = now }

    @inline(__always) mutating func noteLateness(_ time: Int64, in number: UInt16) { lateness[Int(number)].add(time) }

    /// Whether a member was heard at `instant` or later.
    @inline(__always) func isHeard(_ number: UInt16, since instant: Int64) -> Bool {
        lastArrivals[Int(number)] >= instant
    }
    /// Whether any node was heard at `instant` or later.
    func isAnyHeard(since instant: Int64) -> Bool { lastArrivals.contains { $0 >= instant } }
}

/// Everything but the members, whose slots the table of nodes must know first.
extension GroupTable {
    /// Also writes what each group has learned.
    func write(with models: any Models, to writer: inout BinaryWriter) {
        models.writeGroup(nil, to: &writer)
        writer.write(UInt32(names.count))
        for group in names.indices {
            writer.write(names[group])
            models.writeGroup(UInt16(group), to: &writer)
            writer.write(lastArrivals[group])
        }
    }

    /// - Parameter models: They get what each group has learned.
    init(from reader: inout BinaryReader, into models: inout any Models) throws(CorruptData) {
        try models.readGroup(nil, from: &reader)
        (names, members, lastArrivals) = ([], [], [])
        for number in 0..<(try reader.integer(UInt32.self, in: 1...UInt32(Self.limit))) {
            let name = try reader.text()
            names.append(name)
            try models.readGroup(UInt16(number), from: &reader)
            members.append([])
            lastArrivals.append(try reader.integer())
            guard number > 0 else { continue }
            lateness.append(DurationHistogram())
            guard numbers.updateValue(UInt16(number), forKey: name) == nil else {
                throw CorruptData("a group occurs twice in it")
            }
        }
    }
}
