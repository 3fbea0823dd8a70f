import Basics
import CCurl
import EventLoop

/// HTTP requests of one thread, as transfers of libcurl that keep their connections. They proceed only within `proceed`.
///
/// Redirects are not followed.
package final class HTTPTransfers {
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
        fileprivate var headers: UnsafeMutablePointer<curl_slist>?
        fileprivate let errorText = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        fileprivate let owner: HTTPTransfers

        fileprivate init(of owner: HTTPTransfers) {
            self.owner = owner
            errorText.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        }
        deinit {
            curl_multi_remove_handle(owner.handle, easy)
            curl_easy_cleanup(easy)
            curl_slist_free_all(headers)
            errorText.deallocate()
        }

        /// The status of the answer; 0 before it has arrived.
        package var status: Int { number(CURLINFO_RESPONSE_CODE) }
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
        let transfer = Transfer(of: self)
        let easy = transfer.easy
        transfer.headers = (headers + ["Expect:"]).reduce(nil) { curl_slist_append($0, $1) }
        phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, transfer.headers)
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
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1),
            (CURLOPT_TCP_KEEPALIVE, 1), (CURLOPT_TCP_KEEPIDLE, 3), (CURLOPT_TCP_KEEPINTVL, 1),
            (CURLOPT_TIMEOUT_MS, Int((timeout ?? .zero).nanoseconds / 1_000_000)),
        ] { phi_curl_set(easy, option, value) }
        if let body {
            phi_curl_set(easy, CURLOPT_POSTFIELDSIZE, body.count)
            phi_curl_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, body)
        }
        phi_curl_set_close_on_exec(easy)
        phi_curl_set_write(
            easy,
            { bytes, size, count, context in
                guard let bytes, let context else { return 0 }
                let transfer = Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
                guard let maxReceived = transfer.owner.settings.maxReceived else { return size * count }
                transfer.received += UnsafeRawBufferPointer(start: bytes, count: size * count)
                return transfer.received.count > maxReceived ? 0 : size * count  // 0 ends the transfer
            }, Unmanaged.passUnretained(transfer).toOpaque())
        if curl_multi_add_handle(handle, easy) != CURLM_OK {
            transfer.outcome = .failure(.unreachable("out of memory"))
        }
        return transfer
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
        let tls = [
            CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE,
        ]
        // A server refuses the certificate of a client only after the handshake. Other details have durations, so they never repeat.
        return tls.contains(code) || detail.contains("alert")
            ? .tls(detail) : .unreachable(String(cString: curl_easy_strerror(code)).lowercased())
    }
}
