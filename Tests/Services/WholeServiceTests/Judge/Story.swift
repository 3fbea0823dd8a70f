import PhiAccrual
import PhiTestSupport

/// Something that can fail.
enum Part: Hashable, CustomStringConvertible {
    /// By its place in `Cast.nodes`.
    case node(Int)
    case group(String)
    case relay, prober, receiver, detector

    var description: String {
        switch self {
        case .node(let index): Cast.nodes[index].description
        case .group(let name): "all of \(name)"
        case .relay: "the relay"
        case .prober: "the prober"
        case .receiver: "the receiver"
        case .detector: "the detector"
        }
    }
}

/// The thirty nodes of each story.
enum Cast {
    enum Way { case direct, relayed, probed, job }

    static let groups: [(name: String, count: Int, way: Way)] = [
        ("web", 10, .direct), ("db", 3, .direct), ("edge", 8, .relayed), ("sites", 5, .probed), ("jobs", 4, .job),
    ]
    static let nodes: [NodeIdentity] = groups.flatMap { group in
        (1...group.count).compactMap { try? NodeIdentity(group: group.name, name: "n\($0)") }
    }
    static let ways: [Way] = groups.flatMap { Array(repeating: $0.way, count: $0.count) }

    static func indices(of part: Part) -> [Int] {
        switch part {
        case .node(let index): [index]
        case .group(let name): nodes.indices.filter { nodes[$0].group == name }
        case .relay: ways.indices.filter { ways[$0] == .relayed }
        case .prober: ways.indices.filter { ways[$0] == .probed }
        case .receiver, .detector: []
        }
    }
}

/// A part goes away and comes back, once or in a loop. Times are seconds.
struct Fault: Hashable, CustomStringConvertible {
    enum Kind: String, CaseIterable {
        /// Its process ends, and its connections close. The runs of a job fail.
        case crash = "crashes"
        case hang = "hangs"
        /// It gets SIGTERM, and says goodbye.
        case stop = "is stopped"
        case cut = "is cut off"
        /// Its work is done. It says goodbye, and never returns.
        case finish = "finishes"
    }

    var part: Part
    var kind: Kind
    var start: Int
    /// Nil: it is stopped for good.
    var down: Int?
    var up = 0
    var times = 1

    var end: Int? { down.map { start + times * ($0 + up) - up } }

    func isActive(at second: Int) -> Bool {
        guard second >= start else { return false }
        guard let down, let end else { return true }
        return second < end && (second - start) % (down + up) < down
    }

    var description: String {
        let length = down.map { " for \($0) s" } ?? ""
        let loop = times > 1 ? ", \(times) times with \(up) s in between" : ""
        return "\(start) s: \(part) \(kind.rawValue)\(length)\(loop)"
    }
}

/// What an operator does.
struct Command: Hashable, CustomStringConvertible {
    enum Kind: Hashable {
        case pause(Part, seconds: Int, isAlertsOnly: Bool)
        case tune(group: String, timeout: Int)
        case forget(node: Int)
        case reload(after: Int)
    }

    var kind: Kind
    var second: Int

    var description: String {
        let text =
            switch kind {
            case .pause(let part, let seconds, let isAlertsOnly):
                "pauses \(isAlertsOnly ? "the alerts of " : "")\(part) for \(seconds) s"
            case .tune(let group, let timeout): "gives \(group) a timeout of \(timeout) s"
            case .forget(let node): "forgets \(Part.node(node))"
            case .reload(let after): "reloads with incidents.after: \(after)s"
            }
        return "\(second) s: an operator \(text)"
    }
}

/// An hour in the life of an installation. It begins and ends calmly.
struct Story: CustomStringConvertible {
    static let length = 3600
    private static let starts = 240...1500
    /// Every fault that ends does so by then.
    private static let calmFrom = 2400

    /// Decides what the story does not say, such as the delays in queues.
    var seed: UInt64 = 1
    var faults: [Fault] = []
    var commands: [Command] = []

    var description: String {
        let lines = faults.map { ($0.start, $0.description) } + commands.map { ($0.second, $0.description) }
        return lines.sorted { $0.0 < $1.0 }.map(\.1).joined(separator: "\n")
    }

    /// The stories that are one step shorter or simpler.
    var simpler: [Story] {
        var all: [Story] = []
        func add(_ change: (inout Story) -> Void) {
            all.append(self)
            change(&all[all.count - 1])
        }
        for index in faults.indices { add { $0.faults.remove(at: index) } }
        for index in commands.indices { add { $0.commands.remove(at: index) } }
        for index in faults.indices where faults[index].times > 1 { add { $0.faults[index].times /= 2 } }
        return all
    }
}

extension Story {
    init(generatedFrom seed: UInt64) {
        var random = SplitMix64(seed: seed)
        self.seed = seed
        faults = (0..<Int.random(in: 1...6, using: &random)).map { _ in Self.fault(&random) }
        commands = (0..<Int.random(in: 0...4, using: &random)).map { _ in command(&random) }
    }

    private static func fault(_ random: inout SplitMix64) -> Fault {
        let part: Part =
            switch Int.random(in: 0..<12, using: &random) {
            case 0..<5: .node(.random(in: Cast.nodes.indices, using: &random))
            case 5..<7: .group(Cast.groups[.random(in: Cast.groups.indices, using: &random)].name)
            case 7: .relay
            case 8: .prober
            case 9: .receiver
            default: .detector
            }
        let kinds: [Fault.Kind] = [.crash, .hang, .stop, .cut]
        let kind = kinds[.random(in: kinds.indices, using: &random)]
        var fault = Fault(part: part, kind: kind, start: .random(in: starts, using: &random))
        if part != .detector, part != .receiver, kind == .stop, random.chance(0.4) {
            if case .node = part, random.chance(0.5) { fault.kind = .finish }
            return fault
        }
        let room = calmFrom - fault.start
        guard random.chance(0.4) else {
            fault.down = random.chance(0.5) ? .random(in: 400...room, using: &random) : seconds(upTo: 400, &random)
            return fault
        }
        let down = seconds(upTo: 200, &random)
        fault.down = down
        fault.up = seconds(upTo: 200, &random)
        fault.times = .random(in: 2...room / (down + fault.up), using: &random)
        return fault
    }

    /// Most commands are about what fails, as those of real operators are.
    private func command(_ random: inout SplitMix64) -> Command {
        let fault = faults[.random(in: faults.indices, using: &random)]
        let node =
            Cast.indices(of: fault.part).randomElement(using: &random)
            ?? .random(in: Cast.nodes.indices, using: &random)
        let group = Cast.nodes[node].group
        let kind: Command.Kind =
            switch Int.random(in: 0..<6, using: &random) {
            case 0..<3:
                .pause(
                    random.chance(0.5) ? .node(node) : .group(group), seconds: .random(in: 10...600, using: &random),
                    isAlertsOnly: random.chance(0.3))
            case 3: .tune(group: group == "jobs" ? "web" : group, timeout: .random(in: 3...20, using: &random))
            case 4: .forget(node: node)
            default: .reload(after: .random(in: 5...60, using: &random))
            }
        return Command(kind: kind, second: fault.start + .random(in: -120...300, using: &random))
    }

    /// Each order of magnitude is equally likely.
    private static func seconds(upTo limit: Int, _ random: inout SplitMix64) -> Int {
        let bound = min(limit, 2 << Int.random(in: 0...7, using: &random))
        return .random(in: (bound + 1) / 2...bound, using: &random)
    }
}
