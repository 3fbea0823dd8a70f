import PhiBinaryCoding

/// A `ModelTable` whose code is compiled for one kind of model.
///
/// Behind `any Models`, a generic type runs the code that serves all models, and that takes five to ten times as long. But Swift
/// compiles the default methods of a protocol anew for each plain type that conforms. So each model wraps its table in such a type:
///
/// ```swift
/// private struct Table: CompiledTable { var table: ModelTable<ChenModel> }
/// ```
protocol CompiledTable: Models {
    associatedtype Model: ArrivalModel
    var table: ModelTable<Model> { get set }
}

extension CompiledTable {
    mutating func learn(_ arrival: Arrival, at place: ModelPlace, timestampUncertainty: Nanoseconds) -> Outlook {
        table.learn(arrival, at: place, timestampUncertainty: timestampUncertainty)
    }
    mutating func apply(_ step: ModelStep, at place: ModelPlace) -> Outlook { table.apply(step, at: place) }
    func prefetch(_ slot: Int) { table.prefetch(slot) }

    mutating func setPolicies(_ policies: [Policy], ofPlan plan: UInt32) { table.setPolicies(policies, ofPlan: plan) }
    mutating func resetGroup(_ number: UInt16) { table.resetGroup(number) }
    mutating func pack(_ slot: Int) { table.pack(slot) }
    mutating func release(from slot: Int) { table.release(from: slot) }

    func outlook(at place: ModelPlace) -> Outlook { table.outlook(at: place) }
    func timeout(ofLevel level: Int, at place: ModelPlace) -> Nanoseconds? { table.timeout(ofLevel: level, at: place) }
    func basis(ofLevel level: Int, at place: ModelPlace) -> TimeoutBasis { table.basis(ofLevel: level, at: place) }
    func limits(ofLevel level: Int, at place: ModelPlace) -> TimeoutLimits {
        table.limits(ofLevel: level, at: place)
    }
    func history(_ slot: Int) -> (samples: Int, latenessOfLast: Nanoseconds) { table.history(slot) }
    func phi(_ slot: Int, after silence: Nanoseconds) -> Double? { table.phi(slot, after: silence) }
    mutating func isPhiSurelyBelowOne(_ slot: Int, after silence: Nanoseconds) -> Bool {
        table.isPhiSurelyBelowOne(slot, after: silence)
    }
    func adaptiveNode(at place: ModelPlace) -> AdaptiveNode? { table.adaptiveNode(at: place) }

    func write(at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], to writer: inout BinaryWriter) {
        table.write(at: place, under: policies, to: &writer)
    }
    mutating func read(
        at place: ModelPlace, under policies: [PolicyTable.EffectivePolicy], from reader: inout BinaryReader
    ) throws(CorruptData) -> StoredLevels {
        try table.read(at: place, under: policies, from: &reader)
    }
    func writeGroup(_ number: UInt16?, to writer: inout BinaryWriter) { table.writeGroup(number, to: &writer) }
    mutating func readGroup(_ number: UInt16?, from reader: inout BinaryReader) throws(CorruptData) {
        try table.readGroup(number, from: &reader)
    }
}
