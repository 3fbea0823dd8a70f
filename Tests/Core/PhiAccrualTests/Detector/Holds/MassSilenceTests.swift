import PhiTestSupport
import Testing

@testable import PhiAccrual

@Suite struct `The rules of mass silence` {
    private let rule = HoldRule(share: 0.5, minExcess: 3, maxDuration: .seconds(30))

    /// - Parameter elsewhere: The overdue and the heard nodes in other groups than the candidate's.
    private func sample(
        overdue: Int, heard: Int = 0, waiting: Int = 0, elsewhere: (overdue: Int, heard: Int) = (0, 0)
    ) -> SilenceSample {
        var sample = SilenceSample(heard: heard, waiting: waiting)
        (sample.overdueElsewhere, sample.heardElsewhere) = elsewhere
        sample.overdue = (0..<overdue).map { ActiveHolds.SampledNode(slot: Int32($0), key: UInt64($0)) }
        return sample
    }
    private func verdict(
        own: SilenceSample, all: SilenceSample = SilenceSample(), isGroupHeard: Bool = false,
        isAnyHeard: Bool = false
    ) -> SilenceVerdict {
        SilenceVerdict(
            own: own, of: 7, all: all, isGroupHeard: isGroupHeard, isAnyHeard: isAnyHeard, mayWait: false, under: rule)
    }

    @Test(arguments: [(3, 0, true), (2, 0, false), (4, 1, true), (6, 4, false), (9, 6, true), (0, 0, false)])
    func `need as many more overdue nodes than heard ones, and a share of both`(
        overdue: Int, heard: Int, isMassSilence: Bool
    ) {
        #expect(sample(overdue: overdue, heard: heard).isMassSilence(under: rule) == isMassSilence)
    }
    @Test func `ask for the share even if the excess is large`() {
        let strict = HoldRule(share: 0.9, minExcess: 3)
        #expect(!sample(overdue: 20, heard: 10).isMassSilence(under: strict))
        #expect(sample(overdue: 18, heard: 2).isMassSilence(under: strict))
    }

    @Test func `find a silent group, and a silence of all nodes before it`() {
        let (group, all) = (sample(overdue: 5), sample(overdue: 9, heard: 1, elsewhere: (4, 1)))
        #expect(verdict(own: group) == .massSilence(7, group))
        #expect(verdict(own: group, all: all) == .massSilence(nil, all))
        // By chance, a sample of two equal groups has more nodes of the silent one.
        let half = sample(overdue: 38, heard: 26, elsewhere: (0, 26))
        #expect(verdict(own: group, all: half, isAnyHeard: true) == .massSilence(7, group))
    }

    @Test(arguments: [(2, 2, true), (1, 2, true), (1, 1, false), (3, 2, false), (0, 2, true)])
    func `need at least two heard nodes, and half of a group, to suspect a node while others are silent`(
        overdue: Int, heard: Int, isSingle: Bool
    ) {
        let (group, all) = (sample(overdue: overdue, heard: heard), sample(overdue: 60, heard: 3))
        #expect((verdict(own: group, all: all, isGroupHeard: true, isAnyHeard: true) == .single) == isSingle)
    }

    @Test func `leave a silence undecided while no node was due to be heard`() {
        let early = sample(overdue: 1, waiting: 2)
        #expect(verdict(own: early) == .undecided(7))
        #expect(verdict(own: early, isGroupHeard: true, isAnyHeard: true) == .single)
        #expect(verdict(own: sample(overdue: 1, heard: 1, waiting: 5)) == .single, "one of them was heard")
        #expect(verdict(own: SilenceSample(), all: early) == .undecided(nil))
        #expect(verdict(own: SilenceSample(), all: early, isAnyHeard: true) == .single)
    }

    @Test func `treat nodes without a group as one`() {
        let many = sample(overdue: 3)
        #expect(SilenceVerdict(all: many, isAnyHeard: true, mayWait: false, under: rule) == .massSilence(nil, many))
        #expect(
            SilenceVerdict(all: sample(overdue: 0, waiting: 3), isAnyHeard: false, mayWait: false, under: rule)
                == .undecided(nil))
        #expect(
            SilenceVerdict(all: sample(overdue: 0, waiting: 3), isAnyHeard: true, mayWait: false, under: rule)
                == .single)
        #expect(SilenceVerdict(all: sample(overdue: 1), isAnyHeard: false, mayWait: false, under: rule) == .single)
    }
}
