/// The machine, or the container, in which this process runs.
package enum Machine {
    package static var name: String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(truncatingIfNeeded:)), as: UTF8.self)
    }

    /// Words that differ between any two machines and network namespaces that exist at the same time. They change at a reboot.
    package static var identity: [String] {
        var network = stat()
        let hasNamespaces = stat("/proc/self/ns/net", &network) == 0
        return [name, BootID.identifier ?? "", hasNamespaces ? "\(network.st_ino)" : ""]
    }
}
