import PhiPlatform

/// The name with which this machine greets a mail server. Many servers demand a full name (RFC 5321, section 4.1.4), and libcurl
/// would send only its first part.
struct MailGreeting {
    let name: String

    /// Takes the first full name of these: the host's own, its name in the table of hosts, and its name within the sender's domain.
    init(
        ofSender address: String, host: String = Machine.name,
        hostTable: String = readText(of: "/etc/hosts", size: 1 << 16) ?? ""
    ) {
        let entries = hostTable.split(separator: "\n").map { line in
            line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
        }
        let listed = entries.filter { $0.contains(host[...]) }.joined().map(String.init).filter {
            $0.hasPrefix(host + ".")
        }
        let domain = String(address.drop { $0 != "@" }.dropFirst())
        name =
            ([host] + listed + ["\(host).\(domain)", domain]).first(where: Self.isFullName) ?? "localhost.localdomain"
    }

    private static func isFullName(_ name: String) -> Bool {
        let labels = name.split(separator: ".", omittingEmptySubsequences: false)
        return labels.count > 1
            && labels.allSatisfy { label in
                !label.isEmpty && label.utf8.allSatisfy { $0.isLetterOrDigit || $0 == UInt8(ascii: "-") }
            }
    }

    /// libcurl greets with the path of the URL. A path that the user has written stays.
    func added(to url: String) -> String {
        switch URLParts(url)?.path {
        case "": "\(url)/\(name)"
        case "/": url + name
        default: url
        }
    }
}
