/// Groups the lines of a log into kinds of message.
///
/// As in the parser Drain, lines belong together if they have equally many words and most words in common, and a word with
/// digits is a value. But words alone cannot tell `heartbeat sent` and `mail sent` from `alpha alive` and `bravo alive`. So
/// similar wordings only make a candidate, and their times decide: they are one kind if they keep one pace, or one pace for each
/// node. The largest candidates are tried first, and each loses the wordings that disturb its pace.
///
/// Source: He et al., “Drain: An Online Log Parsing Approach with Fixed Depth Tree”, ICWS 2017.
struct MessageKinds {
    /// The largest first. Lines that report failures belong to none.
    private(set) var all: [MessageKind] = []
    private let log: LogSample
    private var free: [Int]

    private static let maxCandidates = 300
    private static let maxRegular = 24
    private static let maxIrregular = 8
    /// Fewer lines are never regular.
    private static let minLines = 7

    init(_ log: LogSample) {
        self.log = log
        free = log.entries.indices.filter { !log.entries[$0].reportsFailure }
        findRegular()
        let neighbours = log.neighbours(among: free) { !Wording.describesEvent($0) }
        let rest = largestFirst(log.families(of: free, joining: neighbours))
        let telling = rest.dropFirst(Self.maxIrregular).filter { log.entries[$0[0]].wording.speaksOfHeartbeats }
        all += (rest.prefix(Self.maxIrregular) + telling.prefix(2)).map { MessageKind($0, in: log) }
        all.sort { ($1.count, $0.extent.lowerBound) < ($0.count, $1.extent.lowerBound) }
    }

    private mutating func findRegular() {
        let neighbours = log.neighbours(among: free)
        let candidates = largestFirst(log.families(of: free, joining: neighbours) + neighbours + free.map { [$0] })
        var tried: Set<[Int]> = []
        var taken: Set<Int> = []
        for candidate in candidates where tried.count < Self.maxCandidates && all.count < Self.maxRegular {
            let wordings = candidate.filter { !taken.contains($0) }
            guard log.count(of: wordings) >= Self.minLines, tried.insert(wordings).inserted else { continue }
            let found = MessageKind(wordings, in: log)
            guard found.cadence.isRegular else { continue }
            let kind = adjusted(found)
            guard kind.cadence.isRegular else { continue }
            all.append(kind)
            taken.formUnion(kind.wordings)
            free.removeAll(where: taken.contains)
        }
    }

    /// Without the wordings that disturb its pace, and with the similar ones that stand in place of its missing lines.
    private func adjusted(_ kind: MessageKind) -> MessageKind {
        let grid = BeatGrid(of: kind, in: log)
        let own = Set(kind.wordings)
        let usual = grid.variants(among: kind.wordings)[0].wording
        let variants = grid.variants(among: free).filter { wording, members in
            let areOwn = members.allSatisfy(own.contains)
            return wording == usual || (areOwn || wording.resembles(usual)) && grid.fits(members, areOwn: areOwn)
        }
        let wordings = variants.flatMap(\.members).sorted()
        return Set(wordings) == own ? kind : MessageKind(wordings, in: log)
    }

    private func largestFirst(_ sets: [[Int]]) -> [[Int]] {
        sets.map { (set: $0, lines: log.count(of: $0)) }.sorted { $0.lines > $1.lines }.map(\.set)
    }
}
