import CCurl
import EventLoop
import PhiAccrual
import PhiConfiguration

/// HTTP requests of one thread, as transfers of libcurl that keep their connections. They proceed only within `proceed`.
final class HTTPTransfers {
    /// A request, and what has arrived of its answer. It is cancelled when its last reference ends.
    final class Transfer {
        var received: [UInt8] = []
        /// Nil while it runs.
        fileprivate(set) var outcome: Result<Void, EtcdError.Reason>?
        fileprivate let easy = curl_easy_init()
        fileprivate var headers: UnsafeMutablePointer<curl_slist>?
        fileprivate let errorText = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        private let owner: HTTPTransfers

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
    }
    private let handle: UnsafeMutableRawPointer?
    private let access: EtcdAccess
    /// Maximum number of bytes that wait in a transfer.
    private static let maxReceived = 256 << 20
    private static let initialisation = curl_global_init(Int(CURL_GLOBAL_ALL))

    init(_ access: EtcdAccess) {
        _ = Self.initialisation
        (self.access, handle) = (access, curl_multi_init())
    }
    deinit { curl_multi_cleanup(handle) }

    /// - Parameters:
    ///   - body: Nil for GET.
    ///   - timeout: Nil for a stream.
    func begin(_ url: String, body: [UInt8]?, headers: [String], timeout: Duration?) -> Transfer {
        let transfer = Transfer(of: self)
        let easy = transfer.easy
        transfer.headers = (headers + ["Expect:"]).reduce(nil) { curl_slist_append($0, $1) }
        phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, transfer.headers)
        phi_curl_set_pointer(easy, CURLOPT_ERRORBUFFER, transfer.errorText)
        phi_curl_set_pointer(easy, CURLOPT_PRIVATE, Unmanaged.passUnretained(transfer).toOpaque())
        for case (let option, let text?) in [
            (CURLOPT_URL, url), (CURLOPT_PROXY, ""), (CURLOPT_CAINFO, access.caFile),
            (CURLOPT_SSLCERT, access.certFile), (CURLOPT_SSLKEY, access.keyFile),
        ] { phi_curl_set_pointer(easy, option, text) }
        // Otherwise the system's authorities would be trusted, too.
        if access.caFile != nil { phi_curl_set_pointer(easy, CURLOPT_CAPATH, nil) }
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
                transfer.received += UnsafeRawBufferPointer(start: bytes, count: size * count)
                return transfer.received.count > HTTPTransfers.maxReceived ? 0 : size * count  // 0 ends the transfer
            }, Unmanaged.passUnretained(transfer).toOpaque())
        if curl_multi_add_handle(handle, easy) != CURLM_OK {
            transfer.outcome = .failure(.unreachable("out of memory"))
        }
        return transfer
    }

    /// Waits until a transfer can proceed, a signal comes, or the time is over, and then sends and receives what it can.
    func proceed(within time: Duration, orOn signals: [WakeUp] = []) {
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
                code == CURLE_OK ? .success(()) : .failure(Self.reason(code, String(cString: transfer.errorText)))
        }
    }

    private static func reason(_ code: CURLcode, _ detail: String) -> EtcdError.Reason {
        let tls = [
            CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE,
        ]
        // A server refuses the certificate of a client only after the handshake. Other details have durations, so they never repeat.
        return tls.contains(code) || detail.contains("alert")
            ? .tls(detail) : .unreachable(String(cString: curl_easy_strerror(code)).lowercased())
    }
}
