import CCurl
import PhiAccrual
import Platform
import Probes

/// HTTP and HTTPS probes on their way, as transfers of libcurl that share one event loop.
final class HTTPChecks {
    /// One probe, with the redirects that it follows.
    private final class Transfer {
        let ticket: ProbeTicket
        let host: String
        var redirects = 0
        var received = 0
        /// libcurl needs them until the transfer ends.
        var lists: [UnsafeMutablePointer<curl_slist>?] = []
        init(_ ticket: ProbeTicket, host: String) { (self.ticket, self.host) = (ticket, host) }
        deinit { for list in lists { curl_slist_free_all(list) } }
    }
    private let files: ReadinessSet
    private let handle: UnsafeMutableRawPointer?
    private var transfers: [UnsafeMutableRawPointer: Transfer] = [:]
    private var handles: [ProbeTicket: UnsafeMutableRawPointer] = [:]
    private var idle: [UnsafeMutableRawPointer] = []
    /// When libcurl wants to be called; nil if it does not.
    private(set) var wakeUp: Int64?
    /// As kubelet: the rest of a body is not read.
    private static let maxBody = 10_240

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
        for (transfer, _) in transfers { curl_multi_remove_handle(handle, transfer) }
        for transfer in Array(transfers.keys) + idle { curl_easy_cleanup(transfer) }
        curl_multi_cleanup(handle)
    }

    private func watch(_ descriptor: Int32, _ what: Int32) {
        guard what != CURL_POLL_REMOVE else { return files.ignore(descriptor) }
        var interest: ReadinessSet.Interest = []
        if what & CURL_POLL_IN != 0 { interest.insert(.read) }
        if what & CURL_POLL_OUT != 0 { interest.insert(.write) }
        files.watch(descriptor, for: interest, as: ReadyFile.http(descriptor: descriptor).token)
    }

    /// - Parameters:
    ///   - host: As in the URL.
    ///   - address: Where to connect.
    /// - Returns: How the probe ended, if it did at once.
    func begin(_ check: HTTPCheck, _ ticket: ProbeTicket, host: String, at address: InternetAddress) -> ProbeOutcome? {
        guard let easy = idle.popLast() ?? curl_easy_init() else { return .unknown("no memory for a request") }
        let transfer = Transfer(ticket, host: host)
        curl_easy_reset(easy)
        let name = host.contains(":") ? "[\(host)]" : host
        let path = check.path.hasPrefix("/") ? check.path : "/" + check.path
        let url = "\(check.isSecure ? "https" : "http")://\(name):\(check.port)\(path)"
        phi_curl_set_pointer(easy, CURLOPT_URL, url)
        for (option, value) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_FRESH_CONNECT, 1), (CURLOPT_FORBID_REUSE, 1),
            (CURLOPT_SSL_VERIFYPEER, check.verifies ? 1 : 0), (CURLOPT_SSL_VERIFYHOST, check.verifies ? 2 : 0),
            // Only HTTP and HTTPS, also after redirects.
            (CURLOPT_PROTOCOLS, 3), (CURLOPT_REDIR_PROTOCOLS, 3),
        ] { phi_curl_set(easy, option, value) }
        phi_curl_set_close_on_exec(easy)
        // With this folder, libcurl would read all certificates anew for each probe. The file of the system has them, too.
        phi_curl_set_pointer(easy, CURLOPT_CAPATH, nil)
        phi_curl_set_pointer(easy, CURLOPT_PROXY, "")  // none, whatever the environment says
        phi_curl_set_pointer(easy, CURLOPT_USERAGENT, "phi-probe")
        if !check.headers.isEmpty {
            let list = check.headers.reduce(nil) { list, header in
                curl_slist_append(list, header.value.isEmpty ? "\(header.name);" : "\(header.name): \(header.value)")
            }
            transfer.lists.append(list)
            phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, list)
        }
        let place = "\(address)".contains(":") ? "[\(address)]" : "\(address)"
        let route = curl_slist_append(nil, "::\(place):")  // any host, and the port of the URL
        transfer.lists.append(route)
        phi_curl_set_pointer(easy, CURLOPT_CONNECT_TO, route)
        phi_curl_set_write(
            easy,
            { _, size, count, context in
                guard let context else { return 0 }
                let transfer = Unmanaged<Transfer>.fromOpaque(context).takeUnretainedValue()
                transfer.received += size * count
                return transfer.received > HTTPChecks.maxBody ? 0 : size * count  // 0 ends the transfer
            }, Unmanaged.passUnretained(transfer).toOpaque())
        (transfers[easy], handles[ticket]) = (transfer, easy)
        curl_multi_add_handle(handle, easy)
        return nil
    }

    /// Ends a probe without an answer.
    func end(_ ticket: ProbeTicket) {
        if let easy = handles[ticket] { release(easy) }
    }

    private func release(_ easy: UnsafeMutableRawPointer) {
        curl_multi_remove_handle(handle, easy)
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
            let outcome = outcome(of: easy, transfer, code)
            if case .follow(let url) = outcome {
                transfer.redirects += 1
                transfer.received = 0
                curl_multi_remove_handle(handle, easy)
                phi_curl_set_pointer(easy, CURLOPT_URL, url)
                curl_multi_add_handle(handle, easy)
                continue
            }
            release(easy)
            switch outcome {
            case .success(let warning): return (transfer.ticket, .success(warning: warning))
            case .failure(let reason): return (transfer.ticket, .failure(reason))
            case .follow: continue
            }
        }
        return nil
    }

    private func outcome(of easy: UnsafeMutableRawPointer, _ transfer: Transfer, _ code: CURLcode) -> HTTPOutcome {
        let isLongBody = code == CURLE_WRITE_ERROR && transfer.received > Self.maxBody
        guard code == CURLE_OK || isLongBody else {
            var system = 0
            phi_curl_get(easy, CURLINFO_OS_ERRNO, &system)
            let isConnecting = code == CURLE_COULDNT_CONNECT && system != 0
            let reason =
                isConnecting ? String(cString: strerror(Int32(system))) : String(cString: curl_easy_strerror(code))
            return .failure(reason.lowercased())
        }
        var status = 0
        phi_curl_get(easy, CURLINFO_RESPONSE_CODE, &status)
        var url: UnsafeMutablePointer<CChar>?
        phi_curl_get_text(easy, CURLINFO_REDIRECT_URL, &url)
        let redirect = url.map { String(cString: $0) }.flatMap { url in Self.host(of: url).map { (url, $0) } }
        return HTTPOutcome(status: status, redirect: redirect, host: transfer.host, redirects: transfer.redirects)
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
