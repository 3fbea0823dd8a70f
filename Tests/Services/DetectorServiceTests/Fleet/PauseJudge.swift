/// Says which nodes must be paused, by `docs/how-to/maintain-nodes.md`. It shares no code with the service. Times are seconds.
struct PauseJudge {
    enum Target: Hashable {
        case node(String)
        case group(String)
        case rack(String)
    }

    private struct Request {
        var target: Target
        var end: Double
        var isWindow: Bool
        var endsWhenHeard = false
        /// The nodes for which it has ended early.
        var released: Set<String> = []
    }

    /// The label `rack` of each known node, by `group/name`. It is empty for a node that was not heard yet.
    var racks: [String: String] = [:]
    private var requests: [Request] = []
    private var windowEnds: [Target: Set<Double>] = [:]

    func nodes(of target: Target) -> [String] {
        racks.keys.filter { node in
            switch target {
            case .node(let name): node == name
            case .group(let group): node.hasPrefix(group + "/")
            case .rack(let rack): racks[node] == rack
            }
        }
    }

    /// When the last request or window that covers the node ends; nil if none covers it.
    func end(of node: String, at now: Double) -> Double? {
        requests.filter { $0.end > now && !$0.released.contains(node) && nodes(of: $0.target).contains(node) }.map(
            \.end
        ).max()
    }

    /// A request that matches no node is refused.
    mutating func pause(_ target: Target, until end: Double, endsWhenHeard: Bool) {
        guard !nodes(of: target).isEmpty else { return }
        requests.removeAll { $0.target == target && !$0.isWindow }
        requests.append(Request(target: target, end: end, isWindow: false, endsWhenHeard: endsWhenHeard))
    }

    mutating func noteWindow(of target: Target, until end: Double) {
        guard windowEnds[target, default: []].insert(end).inserted else { return }
        requests.append(Request(target: target, end: end, isWindow: true))
    }

    mutating func resume(_ target: Target) {
        requests.removeAll { $0.target == target }
        for node in nodes(of: target) { release(node) { _ in true } }
    }

    mutating func noteReturn(of node: String, inRack rack: String) {
        racks[node] = rack
        release(node, from: \.endsWhenHeard)
    }

    mutating func forget(_ target: Target) {
        for node in nodes(of: target) {
            racks[node] = nil
            requests.removeAll { $0.target == .node(node) }
            for index in requests.indices { requests[index].released.remove(node) }
        }
    }

    private mutating func release(_ node: String, from isEnded: (Request) -> Bool) {
        for index in requests.indices where isEnded(requests[index]) && nodes(of: requests[index].target).contains(node)
        {
            requests[index].released.insert(node)
        }
    }
}
