import PhiAccrual
import PhiProbes

/// Reads Phi's own list of targets, in a file of probes or in the configuration. It goes on after a mistake, so that one run shows all of them.
struct TargetReader {
    private var plan = ProbePlan()
    private var reader = ProbeReader()
    /// Where each name was given.
    private var names: [NodeIdentity: SourceLocation] = [:]
    private var discoveries: [DiscoveredNames: SourceLocation] = [:]

    /// The URLs without a name. They get one at the end, when it is known which names are taken.
    private var unnamed: [ProbeTarget] = []

    /// What decides the names of the targets that DNS lists.
    private struct DiscoveredNames: Hashable {
        var query: ProbeDiscovery.Query
        var group: String
        var port: UInt16?
        var isSecond: Bool
    }

    private static let kinds = ["livenessProbe", "readinessProbe"]
    private static let places = ["host", "dns", "srv"]
    private static let targetKeys = ["node", "group", "labels"] + places + kinds + ["startupProbe", "url"]

    private var problems: [ConfigurationProblem] { reader.unknownKeys + reader.problems }

    /// Reads one document.
    mutating func read(_ root: RawValue) {
        guard root["kind"] == nil || root["apiVersion"] == nil else {
            return reader.report(root.location, "this is a manifest of Kubernetes: use 'phi probe --manifest'")
        }
        guard root.items == nil, root.string?.contains("://") != true else { return readItems(root, "the file") }
        reader.check(root, "the file", keys: ["targets", "name_servers", "fixed", "probe"])
        if let isFixed = reader.flag(root["fixed"], "fixed") { plan.mode = isFixed ? .fixed : .adaptive }
        let servers = root["name_servers"]
        plan.nameServers +=
            servers?.string?.listItems { _ in true }
            ?? reader.items(servers, "name_servers").compactMap { reader.text($0, "a name server") }
        for key in ["targets", "probe"] { readItems(root[key], key) }
    }

    /// Reads a list of targets, or a text with URLs.
    mutating func readItems(_ value: RawValue?, _ what: String) {
        for location in value?.variableReferences ?? [] {
            reader.report(location, "Phi does not replace variables: write the value itself")
        }
        if let value, value.string?.contains("://") == true { return readURLs(in: value) }
        for item in reader.items(value, what) {
            if item.string != nil {
                readURLs(in: item)
            } else if item.entries?.contains(where: { $0.key == "url" }) == true {
                readTargetWithURL(item)
            } else {
                readTarget(item)
            }
        }
    }

    /// What was read, with a name for each target.
    /// - Throws: All mistakes.
    func finish() throws(InvalidConfiguration) -> ProbeFile {
        guard problems.isEmpty else { throw InvalidConfiguration(problems) }
        var file = ProbeFile(plan)
        file.add(urls: unnamed)
        return file
    }

    private mutating func readURLs(in item: RawValue) {
        let urls = item.string?.trimmedSetting.addressesInList ?? []
        unnamed += (urls.isEmpty ? [""] : urls).compactMap { reader.target(at: $0, in: item) }
    }

    private mutating func readTargetWithURL(_ item: RawValue) {
        reader.check(item, "a target with a url", keys: ProbeReader.urlKeys)
        guard let url = item["url"]?.string else {
            return reader.report(item.location, "\"url\" must be one URL, found \(item["url"]?.shape ?? "nothing")")
        }
        guard var target = reader.target(at: url.trimmedSetting, in: item) else { return }
        target.labels = labels(item["labels"])
        let (group, node) = name(in: item)
        do throws(InvalidName) {
            target.identity = try NodeIdentity(group: group, name: node ?? target.identity.name)
        } catch { return reader.report(item.location, "\(error)") }
        if node == nil { unnamed.append(target) } else { add(target, nil, isSecond: false, at: item.location) }
    }

    /// `node` may also have the group, as in `db/main`.
    private mutating func name(in item: RawValue) -> (group: String, node: String?) {
        let group = reader.text(item["group"], "\"group\"")
        let node = reader.text(item["node"], "\"node\"")
        guard group == nil, let node, let slash = node.firstIndex(of: "/") else { return (group ?? "probes", node) }
        return (String(node[..<slash]), String(node[slash...].dropFirst()))
    }

    private mutating func readTarget(_ item: RawValue) {
        guard reader.check(item, "a target", keys: Self.targetKeys) else { return }
        let places = Self.places.filter { item[$0] != nil && item[$0]?.string != "" }
        if places.count > 1 {
            return reader.report(
                item.location, "a target has only one of \(places.joined(separator: ", ")): leave the others out")
        }
        // A template that lacks a variable must not turn a server into this machine.
        if places.isEmpty, let empty = item.entries?.first(where: { Self.places.contains($0.key) }) {
            return reader.report(empty.location, "\"\(empty.key)\" must be a name or an address, found nothing")
        }
        let place = places.first.flatMap { reader.host(item[$0], "\"\($0)\"") } ?? "127.0.0.1"
        let query: ProbeDiscovery.Query? = ["dns": .addresses(place), "srv": .services(place)][places.first ?? ""]
        let host = query == nil ? place : "127.0.0.1"
        let (group, node) = name(in: item)
        let kinds = Self.kinds.filter { item[$0] != nil }
        if kinds.isEmpty {
            reader.report(
                item.location,
                item["startupProbe"] == nil
                    ? "a target does not say how to probe it: add a url, or a livenessProbe"
                    : "a startupProbe needs a livenessProbe or a readinessProbe that follows it")
        }
        let (labels, startup) = (labels(item["labels"]), reader.probe("startupProbe", of: item))
        for kind in kinds {
            guard let probe = reader.probe(kind, of: item) else { continue }
            let name = (node ?? probe.check.port.map { "\(host):\($0)" } ?? host) + (kind == kinds[0] ? "" : ".ready")
            do throws(InvalidName) {
                var target = ProbeTarget(identity: try NodeIdentity(group: group, name: name), host: host, probe: probe)
                (target.startup, target.isReadiness, target.labels) = (startup, kind == "readinessProbe", labels)
                add(target, query, isSecond: kind != kinds[0], at: item.location)
            } catch { return reader.report(item.location, "\(error)") }
        }
    }

    private mutating func add(
        _ target: ProbeTarget, _ query: ProbeDiscovery.Query?, isSecond: Bool, at location: SourceLocation
    ) {
        guard let query else {
            if let other = names.updateValue(location, forKey: target.identity) {
                reader.report(
                    location,
                    "two targets are called \(target.identity), the other at \(other): give each its own name with 'node'"
                )
            }
            return plan.targets.append(target)
        }
        let port: UInt16? = if case .services = query { nil } else { target.probe.check.port }
        let key = DiscoveredNames(query: query, group: target.identity.group, port: port, isSecond: isSecond)
        if let other = discoveries[key] {
            return reader.report(
                location, "its targets would have the names of those at \(other): give it its own 'group'")
        }
        discoveries[key] = location
        plan.discoveries.append(ProbeDiscovery(query: query, template: target))
    }

    private mutating func labels(_ value: RawValue?) -> [String: String] {
        guard let value else { return [:] }
        guard let entries = value.entries else {
            reader.report(value.location, "labels must be a mapping such as {zone: eu-1}, found \(value.kind)")
            return [:]
        }
        return entries.reduce(into: [:]) { labels, entry in
            labels[entry.key] = reader.text(entry.value, "the label \"\(entry.key.escapingControls)\"")
        }
    }
}
