import Foundation
import PhiAccrual
import PhiProbes
import PhiTestSupport
import Testing

/// A list of targets that a person edits at random. Its URLs are chosen so that their names collide in every possible way.
private struct EditedList {
    struct Item: Hashable {
        var url: String
        var group = "probes"
        var node: String?
        var period = 10

        var place: String { "\(group) \(url)" }
    }
    private(set) var items: [Item] = []
    var random: SplitMix64

    private static let long = String(repeating: "x", count: 60)
    private static let servers = ["http://a", "https://a:80", "http://a:81", "http://b"]
    private static let paths = ["/", "/http", "/s", "/s/", "/s?1", "/s?2", "/s/2", "/\(long)1", "/\(long)2"]
    private static let urls = servers.flatMap { server in paths.map { server + $0 } } + ["tcp://a:80", "grpc://a:80/s"]

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        for _ in 0..<4 { edit() }
    }

    mutating func edit() {
        let index = Int.random(in: 0...items.count, using: &random)
        let url = Self.urls.randomElement(using: &random) ?? ""
        switch index < items.count ? Int.random(in: 0..<8, using: &random) : 0 {
        case 0, 1, 2: items.insert(Item(url: url, group: random.chance(0.9) ? "probes" : "web"), at: index)
        case 3: items.remove(at: index)
        case 4: items.shuffle(using: &random)
        case 5: items[index].url = url
        case 6: items[index].period += 1
        default: items[index].node = items[index].node == nil ? "n\(random.next())" : nil
        }
        var known: Set<String> = []
        items = items.filter { known.insert($0.place).inserted }
    }
}

private func plan(of items: [EditedList.Item]) throws -> ProbePlan {
    var plan = ProbePlan()
    plan.targets = try items.map { item in
        var target = try ProbeTarget(url: item.url, group: item.group)
        target.probe.period = .seconds(item.period)
        target.defaultName = item.node == nil ? target.identity.name : nil
        target.identity = try NodeIdentity(group: item.group, name: item.node ?? target.identity.name)
        return target
    }
    return plan
}

/// Remembers each name that it has seen, and objects if a URL gets another name, or a name another URL.
private struct NameJudge {
    private var urls: [NodeIdentity: String] = [:]
    private var names: [String: NodeIdentity] = [:]

    mutating func check(_ plan: ProbePlan, of items: [EditedList.Item]) {
        for (item, target) in zip(items, plan.targets) {
            guard item.node == nil else {
                #expect(target.identity.name == item.node)
                continue
            }
            #expect(urls.updateValue(item.place, forKey: target.identity) ?? item.place == item.place)
            #expect(names.updateValue(target.identity, forKey: item.place) ?? target.identity == target.identity)
        }
    }
}

struct `The default name of a URL` {
    private func restarted(_ history: NameHistory) throws -> NameHistory {
        try JSONDecoder().decode(NameHistory.self, from: JSONEncoder().encode(history))
    }

    private func names(_ items: [EditedList.Item], _ history: inout NameHistory) throws -> [String] {
        history.name(try plan(of: items)).targets.map(\.identity.name)
    }

    @Test(arguments: seeds(100, quickly: 20)) func `belongs to that URL, whatever is edited`(seed: UInt64) throws {
        var list = EditedList(seed: seed)
        var history = NameHistory()
        var judge = NameJudge()
        for _ in 0..<30 {
            judge.check(history.name(try plan(of: list.items)), of: list.items)
            for _ in 0..<Int.random(in: 0...3, using: &list.random) { list.edit() }
            if list.random.chance(0.3) { history = try restarted(history) }
        }
    }

    /// Each detector misses some lists, and may lose its state. While etcd is away, several name the same list by themselves.
    @Test(arguments: seeds(60, quickly: 12)) func `is the same at all detectors of a cluster`(seed: UInt64) throws {
        var list = EditedList(seed: seed)
        var histories = [NameHistory](repeating: NameHistory(), count: 3)
        var shared = NameHistory()
        var judge = NameJudge()
        for _ in 0..<20 {
            list.edit()
            let reloaded = histories.indices.filter { _ in list.random.chance(0.6) }.shuffled(using: &list.random)
            for number in reloaded {
                if list.random.chance(0.2) { histories[number] = NameHistory() }
                let alone = histories[number].name(try plan(of: list.items))
                histories[number].adopt(shared)
                let named = histories[number].name(alone)
                if !shared.hasNames(of: named) { shared = histories[number] }
                judge.check(named, of: list.items)
            }
        }
    }

    @Test func `is that of version 0_8 in a first list`() throws {
        var history = NameHistory()
        let urls = ["http://a/s", "http://a/", "http://a/t/u?k=1", "http://a/t/u?k=2", "tcp://a:80", "https://a"]
        let expected = ["a:80", "a:80.http", "a:80.t.u", "a:80.t.u.2", "a:80.tcp", "a:443"]
        #expect(try names(urls.map { .init(url: $0) }, &history) == expected)
    }

    @Test func `follows the settings of a URL that is listed twice`() throws {
        var history = NameHistory()
        let slow = EditedList.Item(url: "http://a/s", period: 60)
        let quick = EditedList.Item(url: "http://a/s", period: 1)
        #expect(try names([slow], &history) == ["a:80"])
        #expect(try names([quick, slow], &history) == ["a:80.s", "a:80"])
        #expect(try names([quick], &history) == ["a:80.s"])
        #expect(try names([.init(url: "http://me:new@a/s", period: 2)], &history) == ["a:80.s"])
    }

    @Test func `yields to a stated name, and is not given out again`() throws {
        var history = NameHistory()
        #expect(try names([.init(url: "http://a/s")], &history) == ["a:80"])
        #expect(try names([.init(url: "http://a/s", node: "a:80")], &history) == ["a:80"])
        #expect(try names([.init(url: "http://a/s")], &history) == ["a:80"])
        let taker = EditedList.Item(url: "http://a/t", node: "a:80")
        #expect(try names([.init(url: "http://a/s"), taker], &history) == ["a:80.s", "a:80"])
        #expect(try names([.init(url: "http://a/t"), .init(url: "http://a/s")], &history) == ["a:80.t", "a:80.s"])
    }

    @Test func `the digest of a target depends on its headers, but not on a login`() throws {
        func digest(header: String, _ value: String) throws -> String {
            var target = try ProbeTarget(url: "http://a/", group: "probes")
            guard case .http(var check) = target.probe.check else { return "" }
            check.headers = [HTTPCheck.Header(name: header, value: value)]
            target.probe.check = .http(check)
            return target.digest
        }
        #expect(try digest(header: "Accept", "a") != digest(header: "Accept", "b"))
        #expect(try digest(header: "Authorization", "a") == digest(header: "Authorization", "b"))
    }

    @Test func `is stored without its URL`() throws {
        var history = NameHistory()
        _ = try names([.init(url: "http://me:secret@a/?key=secret")], &history)
        #expect(try !String(decoding: JSONEncoder().encode(history), as: UTF8.self).contains("secret"))
    }
}
