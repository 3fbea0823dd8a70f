/// What an SMTP server is told beside the text of a mail.
package struct MailEnvelope: Hashable, Sendable {
    /// Whether a connection to `smtp://` changes to TLS. One to `smtps://` always has TLS.
    package enum StartTLS: Hashable, Sendable {
        case never, ifOffered, required
    }
    package struct Login: Hashable, Sendable {
        package let user: String
        package let password: String
        /// Whether only PLAIN and LOGIN are tried. Otherwise libcurl takes the strongest mechanism, and tries no other if that fails.
        package var isPlain = true

        package init(user: String, password: String) {
            self.user = user
            self.password = password
        }
    }

    /// Addresses without names, such as `phi@example.org`.
    package let sender: String
    package var recipients: [String]
    package var startTLS = StartTLS.required
    package var login: Login?

    package init(sender: String, recipients: [String]) {
        self.sender = sender
        self.recipients = recipients
    }
}
