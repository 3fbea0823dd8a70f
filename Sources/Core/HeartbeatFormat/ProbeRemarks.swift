/// What a person should know about a target, although its probes may succeed. A prober sends it in the labels of a `FailureReason`.
package struct ProbeRemarks: Hashable, Sendable {
    package enum DNSTrouble: String, Sendable {
        /// The target's name does not resolve, and its old address is still in use.
        case oldAddress = "old-address"
        /// The prober can resolve no name at all.
        case outage
    }

    package var dns: DNSTrouble?
    /// Whether it is a URL without a stated name, and another such URL has the same host and port.
    package var sharesHost = false

    package init() {}

    package var isEmpty: Bool { self == ProbeRemarks() }

    init(labels: [String: String]) {
        dns = labels["dns"].flatMap(DNSTrouble.init)
        sharesHost = labels["shares_host"] == "true"
    }

    var labels: [String: String] {
        var labels: [String: String] = [:]
        labels["dns"] = dns?.rawValue
        labels["shares_host"] = sharesHost ? "true" : nil
        return labels
    }
}
