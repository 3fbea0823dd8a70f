import PhiAccrual

extension ProbeTarget {
    /// Reads a target such as `http://10.0.0.5:8080/healthz` or `tcp://db-1:5432`. Its name is the host and port.
    /// - Throws: `InvalidTarget`, or `InvalidName` if the host is no valid name of a node.
    package init(url: String, group: String) throws {
        guard let colon = url.firstRange(of: "://") else { throw InvalidTarget(url: url, reason: "it has no scheme") }
        let scheme = url[..<colon.lowerBound]
        let standardPorts: [Substring: UInt16?] = ["http": 80, "https": 443, "tcp": nil]
        guard let standardPort = standardPorts[scheme] else {
            throw InvalidTarget(url: url, reason: "the scheme is not http, https, or tcp")
        }
        let rest = url[colon.upperBound...]
        let place = rest.prefix { $0 != "/" && $0 != "?" }
        let path = rest[place.endIndex...]
        // An IPv6 address is in brackets.
        let hostEnd =
            place.hasPrefix("[") ? place.lastIndex(of: "]").map(place.index(after:)) : place.lastIndex(of: ":")
        let host = place[..<(hostEnd ?? place.endIndex)].filter { $0 != "[" && $0 != "]" }
        let portText = hostEnd.map { place[$0...].dropFirst() } ?? ""
        guard let port = portText.isEmpty ? standardPort : UInt16(portText), port > 0 else {
            throw InvalidTarget(url: url, reason: "it has no port from 1 to 65535")
        }
        guard !host.isEmpty, !host.contains("@") else { throw InvalidTarget(url: url, reason: "it has no host") }
        let check: Probe.Check
        if scheme == "tcp" {
            guard path.isEmpty else { throw InvalidTarget(url: url, reason: "tcp has no path") }
            check = .tcp(TCPCheck(port: port))
        } else {
            var request = HTTPCheck(port: port)
            (request.isSecure, request.path) = (scheme == "https", path.hasPrefix("/") ? String(path) : "/" + path)
            check = .http(request)
        }
        self.init(
            identity: try NodeIdentity(group: group, name: "\(host.contains(":") ? "[\(host)]" : host):\(port)"),
            host: host,
            probe: Probe(check))
    }
}

/// A text names nothing that can be probed.
package struct InvalidTarget: Error, Hashable, Sendable, CustomStringConvertible {
    package let url: String
    package let reason: String
    package var description: String {
        "cannot probe \"\(url.escapingControls)\": \(reason); write http://HOST:PORT/PATH, https://HOST:PORT/PATH, or tcp://HOST:PORT"
    }
}
