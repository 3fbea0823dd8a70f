import PhiDurableFiles
import PhiPlatform
import PhiZeroMQ

/// Endpoints as bound and connected, with wildcards resolved.
package struct ServiceEndpoints: Hashable, Sendable {
    package var heartbeats: [Endpoint]
    package var connect: [Endpoint]
    package var events: [Endpoint]
    package var control: [Endpoint]
    package var http = HTTPBinding.off
}

/// Whether the process of a service serves HTTP.
package enum HTTPBinding: Hashable, Sendable {
    case off
    case bound(address: String)
    /// Its default port could not be used.
    case failed(reason: String)

    package var address: String? { if case .bound(let address) = self { address } else { nil } }
    var failure: String? { if case .failed(let reason) = self { reason } else { nil } }

    /// Writes the address, or `off`, to `phi-http` in the runtime directory, if there is one. The health check of the container
    /// image reads it, because only the detector knows which of its options, variables, and files has set the address.
    func writeRuntimeFile() {
        guard let folder = environmentValue("RUNTIME_DIRECTORY")?.prefix(while: { $0 != ":" }) else { return }
        try? DurableFile(path: "\(folder)/phi-http", layout: .text).write(Array("\(address ?? "off")\n".utf8))
    }
}

extension ServiceEndpoints {
    /// By their configuration keys.
    var addresses: [String: [String]] {
        var addresses = ["heartbeats": heartbeats, "connect": connect, "events": events, "control": control].mapValues {
            $0.map(\.address)
        }
        addresses["http"] = http.address.map { [$0] }
        return addresses
    }
}
