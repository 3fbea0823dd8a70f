/// The `env` of a container, as the command of a probe sees it.
struct ContainerVariables {
    /// As written; nil for `valueFrom`.
    private var values: [String: String?] = [:]

    /// How many bytes variables may add to all commands of a file.
    static let budget = 10_000_000

    init(_ container: RawValue) {
        for item in container["env"]?.items ?? [] {
            guard let name = item["name"]?.string else { continue }
            values.updateValue(item["valueFrom"] == nil ? item["value"]?.string ?? "" : nil, forKey: name)
        }
    }

    /// The command that does on the prober's machine what this one does in the container.
    ///
    /// Kubelet replaces `$(NAME)` (`ExpandContainerCommandOnlyStatic`). A shell in the container also finds `$NAME`, so `env` sets the
    /// variables that the command names in this way, and no others.
    /// - Returns: Also the names whose values are not in the manifest; nil if the budget does not suffice.
    func call(_ command: [String], budget: inout Int) -> (command: [String], unknown: [String])? {
        let command = command.map { expanded($0, budget: &budget) }
        guard budget >= 0 else { return nil }
        let names = Set(command.flatMap(Self.namesForShell)).sorted()
        let settings = names.compactMap { name in values[name]?.map { "\(name)=\(expanded($0, budget: &budget))" } }
        guard budget >= 0 else { return nil }
        return (settings.isEmpty ? command : ["env"] + settings + command, names.filter { values[$0] == .some(nil) })
    }

    /// As in kubelet: `$$` is `$`, an unknown name stays as it is, and a variable with `valueFrom` is empty.
    private func expanded(_ text: String, budget: inout Int) -> String {
        let (dollar, open, close) = (UInt8(ascii: "$"), UInt8(ascii: "("), UInt8(ascii: ")"))
        var (rest, result) = (Array(text.utf8)[...], [UInt8]())
        let lastClose = rest.lastIndex(of: close) ?? -1
        while let byte = rest.popFirst() {
            guard byte == dollar, rest.first == open, rest.startIndex < lastClose, let end = rest.firstIndex(of: close)
            else {
                result.append(byte)
                if byte == dollar, rest.first == dollar { rest.removeFirst() }
                continue
            }
            if let value = values[String(decoding: rest[..<end].dropFirst(), as: UTF8.self)] {
                budget -= value?.utf8.count ?? 0
                if budget >= 0 { result += (value ?? "").utf8 }
            } else {
                result += [dollar] + rest[...end]
            }
            rest = rest[(end + 1)...]
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// The names in `$NAME` and `${NAME}`.
    private static func namesForShell(in text: String) -> [String] {
        text.split(separator: "$", omittingEmptySubsequences: false).dropFirst().map { rest in
            String(rest.trimmingPrefix("{").prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
        }
    }
}
