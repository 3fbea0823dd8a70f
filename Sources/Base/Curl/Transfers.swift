import PhiBasics
import PhiCCurl
import PhiEventLoop

/// HTTP requests and mails of one thread, as transfers of libcurl that keep their connections. They proceed only within `proceed`.
///
/// Redirects are not followed.
package final class Transfers {
    /// How to connect. The files are paths.
    package struct Settings: Sendable {
        package var caFile: String?
        package var certFile: String?
        package var keyFile: String?
        /// Whether `https_proxy` and the related variables apply.
        package var usesProxy = false
        /// A transfer fails if more bytes wait in it. Nil: answers are read and discarded.
        package var maxReceived: Int?

        package init() {}
    }
    package enum Failure: Error, Hashable, Sendable {
        /// The text may name the host.
        case tls(String)
        case unreachable(String)
    }
    /// A request, and what has arrived of its answer. It is cancelled when its last reference ends.
    package final class Transfer {
        package var received: [UInt8] = []
        /// Nil while it runs.
        package fileprivate(set) var outcome: Result<Void, Failure>?
        fileprivate let easy = curl_easy_init()
        /// The headers of a request, or the recipients of a mail.
        fileprivate var list: UnsafeMutablePointer<curl_slist>?
        /// What is still to be sent of a mail.
        fileprivate var unsent: ArraySlice<UInt8> = []
        fileprivate let errorText = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        fileprivate let owner: Transfers
        /// libcurl sets it before it sends the request, if `reportsConnection`.
        private let isConnected = UnsafeMutablePointer<Bool>.allocate(capacity: 1)
        private let reportsConnection: Bool

        fileprivate init(of owner: Transfers) {
            self.owner = owner
            errorText.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
            isConnected.initialize(to: false)
            reportsConnection = phi_curl_report_connection(easy, isConnected)
        }
        deinit {
            curl_multi_remove_handle(owner.handle, easy)
            curl_easy_cleanup(easy)
            curl_slist_free_all(list)
            errorText.deallocate()
            isConnected.deallocate()
        }

        /// The status of the answer; 0 before it has arrived.
        package var status: Int { number(CURLINFO_RESPONSE_CODE) }
        /// Whether the server has accepted the connection, and any TLS or login, so that it may have seen the request.
        ///
        /// Only old versions of libcurl are asked for the time before the transfer. From 8.21 on, a failure sets that time too.
        package var wasConnected: Bool {
            reportsConnection ? isConnected.pointee : number(CURLINFO_PRETRANSFER_TIME_T) > 0
        }
        /// Whether the server has accepted the TCP connection.
        package var wasReached: Bool { number(CURLINFO_CONNECT_TIME_T) > 0 }
        /// The status with which a proxy has answered the request for a tunnel; 0 without one.
        package var proxyStatus: Int { number(CURLINFO_HTTP_CONNECTCODE) }
        /// What the header `Retry-After` asks for, in seconds or as a date.
        package var retryAfter: Duration? {
            let seconds = number(CURLINFO_RETRY_AFTER)
            return seconds > 0 ? .seconds(seconds) : nil
        }
        private func number(_ info: CURLINFO) -> Int {
            var value = 0
            phi_curl_get(easy, info, &value)
            return value
        }
    }
    private let handle: UnsafeMutableRawPointer?
    private let settings: Settings
    private static let initialisation = curl_global_init(Int(CURL_GLOBAL_ALL))

    package init(_ settings: Settings) {
        _ = Self.initialisation
        (self.settings, handle) = (settings, curl_multi_init())
    }
    deinit { curl_multi_cleanup(handle) }

    /// - Parameters:
    ///   - body: Nil for GET.
    ///   - timeout: Nil for a stream.
    package func begin(_ url: String, body: [UInt8]?, headers: [String], timeout: Duration?) -> Transfer {
        let transfer = prepare(url, timeout: timeout)
        let easy = transfer.easy
        transfer.list = (headers + ["Expect:"]).reduce(nil) { curl_slist_append($0, $1) }
        phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, transfer.list)
        phi_curl_set(easy, CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1)
        if let body {
            phi_curl_set(easy, CURLOPT_POSTFIELDSIZE, body.count)
            phi_curl_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, body)
        }
        return start(transfer)
    }

    /// Sends a mail. The transfer receives the lines of the server, and succeeds if at least one recipient was accepted.
    ///
    /// - Parameter mail: Its headers and its body, with CRLF at the ends of lines.
    package func begin(_ url: String, mail: [UInt8], in envelope: MailEnvelope, timeout: Duration) -> Transfer {
        let transfer = prepare(url, timeout: timeout)
        let easy = transfer.easy
        let context = Unmanaged.passUnretained(transfer).toOpaque()
        transfer.list = envelope.recipients.reduce(nil) { curl_slist_append($0, "<\($1)>") }
        transfer.unsent = mail[...]
        phi_curl_set_pointer(easy, CURLOPT_MAIL_FROM, "<\(envelope.sender)>")
        phi_curl_set_pointer(easy, CURLOPT_MAIL_RCPT, transfer.list)
        phi_curl_allow_refused_recipients(easy)
        let level: curl_usessl =
            switch envelope.startTLS {
            case .never: CURLUSESSL_NONE
            case .ifOffered: CURLUSESSL_TRY
            case .required: CURLUSESSL_ALL
            }
        phi_curl_set(easy, CURLOPT_USE_SSL, Int(level.rawValue))
        if let login = envelope.login {
            phi_curl_set_pointer(easy, CURLOPT_USERNAME, login.user)
            phi_curl_set_pointer(easy, CURLOPT_PASSWORD, login.password)
            if login.isPlain { phi_curl_set_pointer(easy, CURLOPT_LOGIN_OPTIONS, "AUTH=PLAIN;AUTH=LOGIN") }
        }
        phi_curl_set(easy, CURLOPT_UPLOAD, 1)
        // libcurl blocks while it waits for the answer to QUIT. Only these two options put a limit on that.
        phi_curl_set(easy, CURLOPT_FORBID_REUSE, 1)
        phi_curl_set(easy, CURLOPT_SERVER_RESPONSE_TIMEOUT, max(1, Int(timeout.components.seconds)))
        phi_curl_set_header(easy, Self.receive, context)
        phi_curl_set_read(easy, Self.send, context)
        return start(transfer)
    }

    private func prepare(_ url: String, timeout: Duration?) -> Transfer {
        let transfer = Transfer(of: self)
        let easy = transfer.easy
        phi_curl_set_pointer(easy, CURLOPT_ERRORBUFFER, transfer.errorText)
        phi_curl_set_pointer(easy, CURLOPT_PRIVATE, Unmanaged.passUnretained(transfer).toOpaque())
        for case (let option, let text?) in [
            (CURLOPT_URL, url), (CURLOPT_PROXY, settings.usesProxy ? nil : ""),
            (CURLOPT_SSLCERT, settings.certFile), (CURLOPT_SSLKEY, settings.keyFile),
        ] { phi_curl_set_pointer(easy, option, text) }
        CertificateAuthorities.current(chosen: settings.caFile).apply(to: easy)
        if settings.usesProxy {
            phi_curl_set_pointer(easy, CURLOPT_PROXY_CAINFO, CertificateAuthorities.current().file)
        }
        for (option, value) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_TCP_KEEPALIVE, 1), (CURLOPT_TCP_KEEPIDLE, 3), (CURLOPT_TCP_KEEPINTVL, 1),
            (CURLOPT_TIMEOUT_MS, Int((timeout ?? .zero).nanoseconds / 1_000_000)),
        ] { phi_curl_set(easy, option, value) }
        phi_curl_set_close_on_exec(easy)
        phi_curl_set_write(easy, Self.receive, Unmanaged.passUnretained(transfer).toOpaque())
        return transfer
    }

    private func start(_ transfer: Transfer) -> Transfer {
        if curl_multi_add_handle(handle, transfer.easy) != CURLM_OK {
            transfer.outcome = .failure(.unreachable("out of memory"))
        }
        return transfer
    }

    private static let receive: curl_write_callback = { bytes, size, count, context in
        guard let bytes, let context else { return 0 }
        let transfer = Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
        guard let maxReceived = transfer.owner.settings.maxReceived else { return size * count }
        transfer.received += UnsafeRawBufferPointer(start: bytes, count: size * count)
        return transfer.received.count > maxReceived ? 0 : size * count  // 0 ends the transfer
    }

    private static let send: curl_read_callback = { buffer, size, count, context in
        guard let buffer, let context else { return 0 }
        let transfer = Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
        let part = transfer.unsent.prefix(size * count)
        UnsafeMutableRawBufferPointer(start: buffer, count: part.count).copyBytes(from: part)
        transfer.unsent.removeFirst(part.count)
        return part.count
    }

    /// Waits until a transfer can proceed, a signal comes, or the time is over, and then sends and receives what it can.
    package func proceed(within time: Duration, orOn signals: [WakeUp] = []) {
        var files = signals.map { curl_waitfd(fd: $0.fileDescriptor, events: Int16(CURL_WAIT_POLLIN), revents: 0) }
        var running: Int32 = 0
        curl_multi_poll(
            handle, &files, UInt32(files.count), Int32(clamping: max(0, (time.nanoseconds + 999_999) / 1_000_000)), nil)
        curl_multi_perform(handle, &running)
        var code = CURLE_OK
        while let easy = phi_curl_next_ended(handle, &code) {
            var pointer: UnsafeMutablePointer<CChar>?
            phi_curl_get_text(easy, CURLINFO_PRIVATE, &pointer)
            guard let pointer else { continue }
            let transfer = Unmanaged<Transfer>.fromOpaque(pointer).takeUnretainedValue()
            transfer.outcome =
                code == CURLE_OK ? .success(()) : .failure(reason(code, String(cString: transfer.errorText)))
        }
    }

    private func reason(_ code: CURLcode, _ detail: String) -> Failure {
        if code == CURLE_SSL_CACERT_BADFILE, settings.caFile == nil {
            return .unreachable(CertificateAuthorities.current().unreadable)
        }
        if code == CURLE_USE_SSL_FAILED {
            return .unreachable("it does not offer STARTTLS, and the mail must not go without it")
        }
        let tls = [
            CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE,
        ]
        // A server refuses the certificate of a client only after the handshake. Other details have durations, so they never repeat.
        return tls.contains(code) || detail.contains("alert")
            ? .tls(detail) : .unreachable(String(cString: curl_easy_strerror(code)).lowercased())
    }
}
