import PhiAccrual
import PhiCCurl
import PhiCurl
import PhiEventLoop
import PhiPlatform
import PhiProbes

/// HTTP, HTTPS, and gRPC probes on their way, as transfers of libcurl that share one event loop.
final class HTTPChecks {
    /// How a request has ended.
    enum Ending {
        case outcome(ProbeOutcome)
        case redirect(HTTPRedirect)
    }
    private let files: ReadinessSet
    private let handle: UnsafeMutableRawPointer?
    private var transfers: [UnsafeMutableRawPointer: ProbeTransfer] = [:]
    /// The transfers whose endings were not reported yet.
    private var awaited: [ProbeTicket: ProbeTransfer] = [:]
    /// The requests that are decided, although their transfers may go on.
    private var decided: [ProbeTicket] = []
    /// Decided transfers, the oldest first. They read on for a moment, so that a short answer ends as its server expects.
    private var lingering: [(transfer: ProbeTransfer, until: Int64)] = []
    private static let lingerTime: Int64 = 1_000_000_000  // ns
    /// Their descriptors are among those that the prober reserves.
    private static let maxLingering = 64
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
        for transfer in Array(transfers.values) { release(transfer) }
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
        let url = request.redirect?.url.text ?? check.url(at: request.host)
        return begin(request, url: url, verifies: check.verifies) { transfer in
            transfer.http = HTTPAnswer(to: check, in: request)
            transfer.caFile = check.caFile
            if check.verifies { CertificateAuthorities.current(chosen: check.caFile).apply(to: transfer.easy) }
            if request.probe.isOfURL { Self.actAsBrowser(in: transfer) }
            if request.redirect.map({ check.sendsSecrets(to: $0.url, from: request.host) }) ?? true {
                Self.addSecrets(of: check, to: transfer)
            } else {
                phi_curl_set_pointer(transfer.easy, CURLOPT_HTTPHEADER, transfer.list(of: Self.headersAtOtherSite))
            }
        }
    }

    /// What a browser sends when a link leads to another site (W3C, “Fetch Metadata Request Headers”). A detector refuses such a
    /// request, so a probed site cannot send pings by a redirect, with the rights of the prober's user.
    private static let headersAtOtherSite = [
        "Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document",
    ]

    private static func actAsBrowser(in transfer: ProbeTransfer) {
        // An empty text stands for all encodings that libcurl can decode, and enables cookies without reading a file.
        phi_curl_set_pointer(transfer.easy, CURLOPT_ACCEPT_ENCODING, "")
        phi_curl_set_pointer(transfer.easy, CURLOPT_COOKIEFILE, "")
        for cookie in transfer.request.redirect?.cookies ?? [] {
            phi_curl_set_pointer(transfer.easy, CURLOPT_COOKIELIST, cookie)
        }
    }

    private static func addSecrets(of check: HTTPCheck, to transfer: ProbeTransfer) {
        var lines = check.headerLines
        // A request may have only one header with cookies. libcurl joins those of this option with those that it has received.
        if let redirect = transfer.request.redirect, !redirect.cookies.isEmpty,
            let index = lines.firstIndex(where: { $0.lowercased().hasPrefix("cookie: ") })
        {
            let renewed = namesOfCookies(sentWith: redirect, of: check)
            let stated = lines.remove(at: index).dropFirst("cookie: ".count).split(separator: ";")
            let kept = stated.map { $0.drop(while: \.isWhitespace) }.filter {
                !renewed.contains($0.prefix { $0 != "=" })
            }
            if !kept.isEmpty { phi_curl_set_pointer(transfer.easy, CURLOPT_COOKIE, kept.joined(separator: "; ")) }
        }
        phi_curl_set_pointer(transfer.easy, CURLOPT_HTTPHEADER, transfer.list(of: lines))
        guard let credentials = check.credentials else { return }
        phi_curl_set_pointer(transfer.easy, CURLOPT_USERNAME, credentials.user)
        phi_curl_set_pointer(transfer.easy, CURLOPT_PASSWORD, credentials.password)
    }

    /// The received cookies that libcurl adds to a request. It compares their domains with a stated header `Host`, if there is one.
    private static func namesOfCookies(sentWith redirect: HTTPRedirect, of check: HTTPCheck) -> Set<Substring> {
        let url = redirect.url
        let statedHost = check.headers.first { $0.name.lowercased() == "host" && !$0.value.isEmpty }?.value
        let place = url.text.dropFirst("\(url.scheme)://".count)
        let authority = statedHost?[...] ?? place.prefix { $0 != "/" }.split(separator: "@").last ?? ""
        let host =
            authority.hasPrefix("[") ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" }
        let path = place.drop { $0 != "/" }.prefix { $0 != "?" && $0 != "#" }
        let now = WallClock.now / 1_000_000_000
        let sent = redirect.cookies.compactMap(ReceivedCookie.init).filter {
            $0.isSent(to: host.lowercased(), path: path, isSecure: url.scheme == "https", atUnixSeconds: now)
        }
        return Set(sent.map(\.name))
    }

    /// - Returns: How the probe ended, if it did at once.
    func begin(_ check: GRPCCheck, for request: ProbeRequest) -> ProbeOutcome? {
        guard Self.hasHTTP2 else { return .failure("libcurl lacks HTTP/2: use exec with grpc_health_probe") }
        return begin(request, url: check.url(at: request.host)) { transfer in
            let easy = transfer.easy
            transfer.grpc = GRPCAnswer()
            phi_curl_set_pointer(easy, CURLOPT_HTTPHEADER, transfer.list(of: GRPCCheck.headers))
            phi_curl_set(easy, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE))
            let body = check.request
            phi_curl_set(easy, CURLOPT_POSTFIELDSIZE, body.count)
            phi_curl_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, body)
        }
    }
    private static let hasHTTP2 = curl_version_info(CURLVERSION_FIRST).pointee.features & CURL_VERSION_HTTP2 != 0

    private func begin(
        _ request: ProbeRequest, url: String, verifies: Bool = false, configure: (ProbeTransfer) -> Void
    ) -> ProbeOutcome? {
        let transfer = ProbeTransfer(request, url: url) { [unowned self] in decided.append(request.ticket) }
        guard let transfer else { return .unknown("no memory for a request") }
        let easy = transfer.easy
        for (option, value) in [
            (CURLOPT_NOSIGNAL, 1), (CURLOPT_FRESH_CONNECT, 1), (CURLOPT_FORBID_REUSE, 1),
            (CURLOPT_SSL_VERIFYPEER, verifies ? 1 : 0), (CURLOPT_SSL_VERIFYHOST, verifies ? 2 : 0),
            // Only HTTP and HTTPS.
            (CURLOPT_PROTOCOLS, 3), (Self.caCacheTimeout, 60),
        ] { phi_curl_set(easy, option, value) }
        phi_curl_set_close_on_exec(easy)
        // With this folder, libcurl would read all certificates anew for each probe. The file of the system has them, too.
        phi_curl_set_pointer(easy, CURLOPT_CAPATH, nil)
        phi_curl_set_pointer(easy, CURLOPT_PROXY, "")  // none, whatever the environment says
        phi_curl_set_pointer(easy, CURLOPT_USERAGENT, "phi-probe")
        // For any host, and the port of the URL.
        phi_curl_set_pointer(easy, CURLOPT_CONNECT_TO, transfer.list(of: ["::\(request.address.inURL):"]))
        configure(transfer)
        transfers[easy] = transfer
        awaited[request.ticket] = transfer
        curl_multi_add_handle(handle, easy)
        return nil
    }

    /// Ends a probe without an answer.
    func end(_ ticket: ProbeTicket) {
        if let transfer = awaited[ticket] { release(transfer) }
    }

    private func release(_ transfer: ProbeTransfer) {
        curl_multi_remove_handle(handle, transfer.easy)
        transfers[transfer.easy] = nil
        if awaited.removeValue(forKey: transfer.request.ticket) == nil {
            lingering.removeAll { $0.transfer === transfer }
        }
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

    /// The next request that has ended; nil if none has.
    func nextEnding(at now: Int64) -> (ProbeTicket, Ending)? {
        var code = CURLE_OK
        while let easy = phi_curl_next_ended(handle, &code) {
            guard let transfer = transfers[easy] else { continue }
            defer { release(transfer) }
            let ticket = transfer.request.ticket
            if awaited[ticket] != nil { return (ticket, transfer.failure(code).map(Ending.outcome) ?? transfer.ending) }
        }
        while let oldest = lingering.first, oldest.until <= now || lingering.count > Self.maxLingering {
            release(oldest.transfer)
        }
        while let ticket = decided.popLast() {
            guard let transfer = awaited.removeValue(forKey: ticket) else { continue }
            lingering.append((transfer, now + Self.lingerTime))
            return (ticket, transfer.ending)
        }
        return nil
    }
}
