import PhiAccrual

extension ControlFrame {
    /// The frame whose `request()` is this request.
    package init(id: Int64 = 0, _ request: ControlRequest) {
        switch request {
        case .events(let query): self.init(id: id, query)
        case .members(let query): self.init(id: id, query)
        case .history(let request): self.init(id: id, request)
        case .incidents: self.init(id: id, do: .incidents)
        case .pastIncidents(let cursor, let limit):
            self.init(id: id, do: .incidents)
            (self.cursor, self.limit) = (cursor, limit)
        case .availability(let request):
            self.init(id: id, do: .availability, to: .all(request.nodes))
            (level, from, to, seconds) = (request.level, request.from, request.to, request.seconds)
            (buckets, limit, outages) = (request.buckets, request.limit, request.outages)
        case .backup(let copy, let offset):
            self.init(id: id, do: .backup)
            from = copy
            cursor = offset
        case .detector(let request): self.init(id: id, request)
        }
    }

    private init(id: Int64, _ request: DetectorRequest) {
        switch request {
        case .status: self.init(id: id, do: .status)
        case .nodes(let cursor, let limit):
            self.init(id: id, do: .nodes)
            (self.cursor, self.limit) = (cursor, limit)
        case .matchingNodes(let filter, let cursor, let limit):
            self.init(id: id, do: .nodes, to: .all(filter.nodes))
            (self.cursor, self.limit, state) = (cursor, limit, filter.state?.rawValue)
            listing.fields = filter.fields?.sorted()
            listing.having = filter.having?.map(\.rawValue).sorted()
        case .overview(let overview):
            self.init(id: id, do: .overview, to: .all(overview.nodes))
            (listing.order, limit) = (overview.order.rawValue, overview.limit)
        case .review(let nodes):
            self.init(id: id, do: .overview, to: .all(nodes))
            listing.review = true
        case .groups(let cursor, let limit):
            self.init(id: id, do: .groups)
            (self.cursor, self.limit) = (cursor, limit)
        case .node(let node): self.init(id: id, do: .nodes, about: .node(node))
        case .explain(let node): self.init(id: id, do: .explain, about: .node(node))
        case .policies(let node): self.init(id: id, do: .tune, about: node.map { .node($0) } ?? .everyone)
        case .tune(let tuning):
            self.init(id: id, do: .tune, about: tuning.scope)
            (level, policy) = (tuning.level, tuning.edit?.description)
            if tuning.edit == nil { unset = true }
        case .whatIf(let question):
            if let nodes = question.nodes {
                self.init(id: id, do: .whatIf, to: .all(nodes))
            } else {
                self.init(id: id, do: .whatIf, about: question.scope)
            }
            (level, policy) = (question.level, question.edit.description)
        case .suggest(let nodes): self.init(id: id, do: .suggest, to: .all(nodes))
        case .pause(let pause):
            self.init(id: id, do: pause.isAlertsOnly ? .pauseAlerts : .pause, to: pause.target)
            if pause.endsWhenHeard { pauseFlags.untilHeard = true }
            if pause.isOwn { pauseFlags.own = true }
            seconds = pause.duration.nanoseconds.seconds
            if !pause.reason.isEmpty { reason = pause.reason }
        case .resume(let target): self.init(id: id, do: .resume, to: target)
        case .forget(let target): self.init(id: id, do: .forget, to: target)
        case .forgetInStates(let selection, let states):
            self.init(id: id, do: .forget, to: .all(selection))
            state = states.map(\.rawValue).sorted().joined(separator: ",")
        case .record(let isOn):
            self.init(id: id, do: .record)
            on = isOn
        }
    }

    private init(id: Int64, do action: Action, to target: NodeTarget) {
        self.init(id: id, action: action.rawValue)
        switch target {
        case .node(let identity): node = identity.description
        case .all(let selection):
            (nodes, group) = (selection.names.text, selection.groups.text)
            if !selection.labels.isEmpty { labels = selection.labels.map(\.description) }
        }
    }

    private init(id: Int64, do action: Action, about scope: PolicyScope = .everyone) {
        self.init(id: id, action: action.rawValue)
        switch scope {
        case .everyone: break
        case .group(let name): group = name
        case .node(let identity): node = identity.description
        }
    }

    private init(id: Int64, _ request: HistoryRequest) {
        self.init(id: id, do: .history)
        (from, to, level, group) = (request.from, request.to, request.level, request.nodes.groups.text)
        nodes = request.nodes.names.text
        if request.cursor != 0 { cursor = request.cursor }
    }

    private init(id: Int64, _ query: EventQuery) {
        switch query.selection {
        case .all: self.init(id: id, do: .events)
        case .snapshot: self.init(id: id, do: .snapshot)
        case .news: self.init(id: id, do: .wait)
        }
        (since, epoch, limit) = (query.since, query.epoch, query.limit)
        if !query.prefix.isEmpty { prefix = query.prefix }
        state = query.states.names
    }
}
