import PhiAccrual

// What other agents know of a silent node. An answer is a newer counter, or evidence for the detector.

extension GossipAgent {
    /// How many peers are asked about a node within an interval, at the beginning of its silence.
    private static var questionsPerInterval: Int64 { 12 }
    /// After so many intervals, questions become rarer as the silence grows: a node that is gone for a day causes about 400.
    private static var eagerIntervals: Int64 { 3 }

    /// Asks about overdue nodes, with at most a quarter of the room.
    mutating func addQuestions(to message: inout GossipMessage, at now: Instant, room: inout Int) {
        let limit = min(Int(GossipMessage.maxQuestions), room / 4 / GossipMessage.requestSize)
        for _ in 0..<recordsPerPush(forPasses: Self.questionsPerInterval) {
            guard message.questions.count < limit else { break }
            questionTurn = questionTurn + 1 < records.count ? questionTurn + 1 : 0
            guard isOverdue(questionTurn, at: now), !records[questionTurn].counter.isGoodbye else { continue }
            let silence = records[questionTurn].changed.time(until: Tick(now))
            if Int64.random(in: 0...silence, using: &random) / Self.eagerIntervals <= interval {
                message.questions.append(directory.key(of: questionTurn))
            }
        }
        room -= message.questions.count * GossipMessage.requestSize
    }

    func answer(_ questions: [NodeKey], in answer: inout GossipMessage, at now: Instant, room: inout Int) {
        for key in questions {
            guard room >= GossipMessage.Silence.size, let number = knownNumber(of: key) else { continue }
            let silence = records[number].changed.time(until: Tick(now))
            answer.silences.append(
                .init(
                    entry: .init(key: key, counter: records[number].counter),
                    milliseconds: UInt32(clamping: silence / 1_000_000)))
            room -= GossipMessage.Silence.size
        }
    }

    /// A peer with an older counter has no say: it did not receive what this agent did.
    mutating func noteSilences(in message: GossipMessage, at now: Instant, into effects: inout GossipEffects) {
        guard !message.silences.isEmpty, knownNumber(of: message.sender) != nil else { return }
        for silence in message.silences {
            guard let number = knownNumber(of: silence.entry.key), records[number].counter == silence.entry.counter
            else { continue }
            if unheard.contains(number) { backdate(number, silence: Int64(silence.milliseconds) * 1_000_000, at: now) }
            effects.answers.append(.init(peer: message.sender, node: number, silence: silence))
        }
    }
}
