import PhiAccrual
import PhiCCurl
import PhiCurl
import PhiPlatform
import PhiProbes

/// HTTP, HTTPS, and gRPC probes on their way, as transfers of libcurl that share one event loop.
final class HTTPChecks {
    /// One probe, with the redirects that it follows.
    private final class Transfer {
        let ticket: ProbeTicket
        let host: String
        var redirects = 0
        var body = BodySearch(for: "")
        var caFile: String?
        /// Where libcurl says what is wrong with a certificate.
        let error = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
        /// Nil unless it is a gRPC probe.
        var answer: GRPCAnswer?
        /// libcurl needs them until the transfer ends.
        var lists: [UnsafeMutablePointer<curl_slist>?] = []
        init(_ ticket: ProbeTicket, host: String) { (self.ticket, self.host) = (ticket, host) }
        deinit {
            for list in lists { curl_slist_free_all(list) }
            error.deallocate()
        }

        func list(of lines: [String]) -> UnsafeMutablePointer<curl_slist>? {
            let list = lines.reduce(nil) { list, line in curl_slist_append(list, line) }
            lists.append(list)
            return list
        }
    }
    private let files: ReadinessSet
    private let handle: UnsafeMutableRawPointer?
    private var transfers: [UnsafeMutableRawPointer: Transfer] = [:]
    private var handles: [ProbeTicket: UnsafeMutableRawPointer] = [:]
    private var idle: [UnsafeMutableRawPointer] = []
    /// When libcurl wants to be called; nil if it does not.
    private(set) var wakeUp: Int64?
    /// `CURLOPT_CA_CACHE_TIMEOUT`, which headers before version 7.87 lack. By default, a new CA file would count only after a day.
    private static let caCacheTimeout = CURLoption(rawValue: 321)

    init(watching files: ReadinessSet) {
        self.files = files
        _ = Self.initialisation
        handle = curl_multi_init()
        phi_curl_multi_set(
            handle,
            { _, descriptor, what, context, _ in
                guard let context else { return 0 }
                Unmanaged<HTTPChecks>.fromOpaque(context).takeUnretainedValue().watch(descriptor, what)
                return 0
            },
            { _, milliseconds, context in
                guard let context else { return 0 }
                let checks = Unmanaged<HTTPChecks>.fromOpaque(context).takeUnretainedValue()
                checks.wakeUp = milliseconds < 0 ? nil : SystemClock.monotonic + Int64(milliseconds) * 1_000_000
                return 0
            }, Unmanaged.passUnretained(self).toOpaque())
    }
    private static let initialisation = curl_global_init(Int(CURL_GLOBAL_ALL))

    deinit {
        for transfer in Array(transfers.keys) { release(transfer) }
        for transfer in idle { curl_easy_cleanup(transfer) }
        curl_multi_cleanup(handle)
    }

    private func watch(_ descriptor: Int32, _ what: Int32) {
        guard what != CURL_POLL_REMOVE else { return files.ignore(descriptor) }
        var interest: ReadinessSet.Interest = []
        if what & CURL_POLL_IN != 0 { interest.insert(.read) }
        if what & CURL_POLL_OUT != 0 { interest.insert(.write) }
        files.watch(descriptor, for: interest, as: ReadyFile.http(descriptor: descriptor).token)
    }

    /// - Returns: How the probe ended, if it did at once.
    func begin(_ check: HTTPCheck, for request: ProbeRequest) -> ProbeOutcome? {
        begin(request, url: check.url(at: request.host), headers: check.headerLines, verifies: check.verifies) {
            easy, transfer in
            transfer.body = BodySearch(for: check.expect)
            transfer.caFile = check.caFile
            if check.verifies { CertificateAuthorities.current(chosen: check.caFile).apply(to: easy) }
            guard let credentials = check.credentials else { return }
            phi_curl_set_pointer(easy, CURLOPT_USERNAME, credentials.user)
            phi_curl_set_pointer(easy, CURLOPT_PASSWORD, credentials.password)
        }
    }

    /// - Returns: How the probe ended, if it did at once.
    func begin(_ check: GRPCCheck, for request: ProbeRequest) -> ProbeOutcome? {
        guard Self.hasHTTP2 else { return .failure("libcurl lacks HTTP/2: use exec with grpc_health_probe") }
        return begin(request, url: check.url(at: request.host), headers: GRPCCheck.headers) { easy, transfer in
            transfer.answer = GRPCAnswer()
            phi_curl_set(easy, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE))
            let body = check.request
            phi_curl_set(easy, CURLOPT_POSTFIELDSIZE, body.count)
            phi_curl_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, body)
            // libcurl passes trailers like headers.
            let read: curl_write_callback = { bytes, size, count, context in
                guard let context else { return 0 }
                let line = String(decoding: UnsafeRawBufferPointer(start: bytes, count: size * count), as: UTF8.self)
                Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue().answer?.read(header: line)
                return size * count
            }
            phi_curl_set_pointer(easy, CURLOPT_HEADERFUNCTION, unsafeBitCast(read, to: UnsafeRawPointer.self))
            phi_curl_set_pointer(easy, CURLOPT_HEADERDATA, Unmanaged.passUnretained(transfer).toOpaque())
        }
    }
    private static let hasHTTP2 = curl_version_info(CURLVERSION_FIRST).pointee.features & CURL_VERSION_HTTP2 != 0

    private func begin(
        _ request: ProbeRequest, url: String, headers: [String], verifies: Bool = false,
        configure: (UnsafeMutableRawPointer, Transfer) -> Void
    ) -> ProbeOutcome? {
        guard let easy = idle.popLast() ?? curl_easy_init() else { return .unknown("no memory for a request") }
        let transfer = Transfer(request.ticket, host: request.host)
        curl_easy_reset(easy)
        phi_curl_set_pointer(easy, CURLOPT_URL, url)
        for (option, value) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_FRESH_CONNECT, 1), (CURLOPT_FORBID_REUSE, 1),
            (CURLOPT_SSL_VERIFYPEER, verifies ? 1 : 0), (CURLOPT_SSL_VERIFYHOST, verifies ? 2 : 0),
            // Only HTTP and HTTPS, also after redirects.
            (CURLOPT_PROTOCOLS, 3), (CURLOPT_REDIR_PROTOCOLS, 3), (Self.caCacheTimeout, 60),
        ] { phi_curl_set(easy, option, value) }
        phi_curl_set_close_on_exec(easy)
        transfer.error.initialize(to: 0)
        phi_curl_set_pointer(easy, CURLOPT_ERRORBUFFER, transfer.error)
        // With this folder, libcurl would read all certificates anew for each probe. The file of the system has them, too.
        phi_curl_set_pointer(easy, CURLOPT_CAPATH, nil)
        phi_curl_set_pointer(easy, CURLOPT_PROXY, "")  // none, whatever the environment says
        phi_curl_set_pointer(easy, CURLOPT_USERAGENT, "phi-probe")
        phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, transfer.list(of: headers))
        // For any host, and the port of the URL.
        phi_curl_set_pointer(easy, CURLOPT_CONNECT_TO, transfer.list(of: ["::\(request.address.inURL):"]))
        phi_curl_set_write(
            easy,
            { bytes, size, count, context in
                guard let context else { return 0 }
                let transfer = Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
                let piece = UnsafeRawBufferPointer(start: bytes, count: size * count)
                transfer.body.read(piece)
                guard !transfer.body.hasEnough else { return 0 }  // ends the transfer
                transfer.answer?.body += piece
                return size * count
            }, Unmanaged.passUnretained(transfer).toOpaque())
        configure(easy, transfer)
        (transfers[easy], handles[request.ticket]) = (transfer, easy)
        curl_multi_add_handle(handle, easy)
        return nil
    }

    /// Ends a probe without an answer.
    func end(_ ticket: ProbeTicket) {
        if let easy = handles[ticket] { release(easy) }
    }

    private func release(_ easy: UnsafeMutableRawPointer) {
        curl_multi_remove_handle(handle, easy)
        phi_curl_set_pointer(easy, CURLOPT_ERRORBUFFER, nil)
        if let transfer = transfers.removeValue(forKey: easy) { handles[transfer.ticket] = nil }
        if idle.count < 100 { idle.append(easy) } else { curl_easy_cleanup(easy) }
    }

    /// A file of a transfer is ready, or the instant `wakeUp` has come.
    func proceed(_ file: (descriptor: Int32, interest: ReadinessSet.Interest)? = nil) {
        var running: Int32 = 0
        guard let file else {
            wakeUp = nil
            curl_multi_socket_action(handle, CURL_SOCKET_BAD, 0, &running)
            return
        }
        let ready =
            (file.interest.contains(.read) ? CURL_CSELECT_IN : 0)
            | (file.interest.contains(.write) ? CURL_CSELECT_OUT : 0)
        curl_multi_socket_action(handle, file.descriptor, ready, &running)
    }

    /// The next probe that ended; nil if none did.
    func nextOutcome() -> (ProbeTicket, ProbeOutcome)? {
        var code = CURLE_OK
        while let easy = phi_curl_next_ended(handle, &code) {
            guard let transfer = transfers[easy] else { continue }
            guard let outcome = failure(of: easy, transfer, code) ?? proceed(afterAnswerTo: easy, transfer) else {
                continue
            }
            release(easy)
            return (transfer.ticket, outcome)
        }
        return nil
    }

    /// Nil if there was an answer.
    private func failure(of easy: UnsafeMutableRawPointer, _ transfer: Transfer, _ code: CURLcode) -> ProbeOutcome? {
        let isLongBody = code == CURLE_WRITE_ERROR && transfer.body.hasEnough
        guard code != CURLE_OK, !isLongBody, transfer.answer?.isComplete != true else { return nil }
        if code == CURLE_SSL_CACERT_BADFILE {
            return .failure(CertificateAuthorities.current(chosen: transfer.caFile).unreadable)
        }
        if code == CURLE_PEER_FAILED_VERIFICATION, transfer.error.pointee != 0 {
            return .failure(String(cString: transfer.error))
        }
        var reason = String(cString: curl_easy_strerror(code)).lowercased()
        guard code == CURLE_COULDNT_CONNECT else {
            return .failure(transfer.answer == nil ? reason : "no gRPC answer: \(reason)")
        }
        var system = 0
        phi_curl_get(easy, CURLINFO_OS_ERRNO, &system)
        if system != 0 { reason = String(cString: strerror(Int32(system))).lowercased() }
        return transfer.redirects == 0 ? .unreachable(reason, isRefusal: system == ECONNREFUSED) : .failure(reason)
    }

    /// Nil if it follows a redirect.
    private func proceed(afterAnswerTo easy: UnsafeMutableRawPointer, _ transfer: Transfer) -> ProbeOutcome? {
        var status = 0
        phi_curl_get(easy, CURLINFO_RESPONSE_CODE, &status)
        if let answer = transfer.answer { return answer.outcome(status: status) }
        var url: UnsafeMutablePointer<CChar>?
        phi_curl_get_text(easy, CURLINFO_REDIRECT_URL, &url)
        let redirect = url.map { String(cString: $0) }.flatMap { url in Self.host(of: url).map { (url, $0) } }
        switch HTTPOutcome(status: status, redirect: redirect, host: transfer.host, redirects: transfer.redirects) {
        case .success(let warning): return transfer.body.outcome(warning: warning)
        case .failure(let reason): return .failure(reason)
        case .follow(let url):
            transfer.redirects += 1
            transfer.body.restart()
            curl_multi_remove_handle(handle, easy)
            phi_curl_set_pointer(easy, CURLOPT_URL, url)
            curl_multi_add_handle(handle, easy)
            return nil
        }
    }

    /// The host of a URL, without brackets; nil for a text that is no URL.
    static func host(of url: String) -> String? {
        let parts = curl_url()
        defer { curl_url_cleanup(parts) }
        var host: UnsafeMutablePointer<CChar>?
        guard curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK,
            curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK, let host
        else { return nil }
        defer { curl_free(host) }
        return String(cString: host).trimmingBrackets
    }
}

extension String {
    fileprivate var trimmingBrackets: String {
        hasPrefix("[") && hasSuffix("]") ? String(dropFirst().dropLast()) : self
    }
}
