import PhiCCurl
import PhiCurl
import PhiPlatform
import PhiProbes

/// One request of an HTTP or gRPC probe, and what has arrived of its answer.
///
/// Each has a new handle of libcurl, because a handle that was reset would keep its cookies.
final class ProbeTransfer {
    let easy: UnsafeMutableRawPointer
    let request: ProbeRequest
    /// A transfer has one of these two answers.
    var http: HTTPAnswer?
    var grpc: GRPCAnswer?
    var caFile: String?
    private let url: String
    /// The value of the first header `Location`. It need not be UTF-8.
    private var location: [UInt8]?
    /// Called once, from within libcurl, when no further byte can change the ending.
    private var onDecision: (() -> Void)?
    /// Where libcurl says what is wrong with a certificate.
    private let error: UnsafeMutablePointer<CChar>
    /// libcurl needs them until the transfer ends.
    private var lists: [UnsafeMutablePointer<curl_slist>?] = []

    /// Nil without memory.
    init?(_ request: ProbeRequest, url: String, onDecision: @escaping () -> Void) {
        guard let easy = curl_easy_init() else { return nil }
        self.easy = easy
        self.request = request
        self.url = url
        self.onDecision = onDecision
        error = .allocate(capacity: Int(CURL_ERROR_SIZE))
        error.initialize(to: 0)
        let context = Unmanaged.passUnretained(self).toOpaque()
        phi_curl_set_pointer(easy, CURLOPT_URL, url)
        phi_curl_set_pointer(easy, CURLOPT_ERRORBUFFER, error)
        phi_curl_set_header(easy, Self.receiveHeader, context)
        phi_curl_set_write(easy, Self.receiveBody, context)
    }

    deinit {
        curl_easy_cleanup(easy)
        for list in lists { curl_slist_free_all(list) }
        error.deallocate()
    }

    func list(of lines: [String]) -> UnsafeMutablePointer<curl_slist>? {
        let list = lines.reduce(nil) { list, line in curl_slist_append(list, line) }
        lists.append(list)
        return list
    }

    // MARK: Receiving

    private static let receiveHeader: curl_write_callback = { bytes, size, count, context in
        guard let context else { return 0 }
        let transfer = Unmanaged<ProbeTransfer>.fromOpaque(context).takeUnretainedValue()
        transfer.read(header: UnsafeRawBufferPointer(start: bytes, count: size * count))
        return size * count
    }

    private static let receiveBody: curl_write_callback = { bytes, size, count, context in
        guard let context else { return 0 }
        let transfer = Unmanaged<ProbeTransfer>.fromOpaque(context).takeUnretainedValue()
        transfer.read(body: UnsafeRawBufferPointer(start: bytes, count: size * count))
        return transfer.hasEnough ? 0 : size * count  // 0 ends the transfer
    }

    private var hasEnough: Bool { http?.hasEnough ?? (grpc?.body.count ?? 0 > BodySearch.usualBytes) }

    private var status: Int {
        var status = 0
        phi_curl_get(easy, CURLINFO_RESPONSE_CODE, &status)
        return status
    }

    /// libcurl passes one line at a time, including the empty one at the end, and trailers.
    private func read(header line: UnsafeRawBufferPointer) {
        grpc?.read(header: String(decoding: line, as: UTF8.self))
        guard http?.hasHead == false else { return }
        let name = "location:"
        if line.elementsEqual("\r\n".utf8) || line.elementsEqual("\n".utf8) {
            // An interim answer, such as 103, precedes the real one.
            if status >= 200 { readHead() }
            location = nil
        } else if location == nil, String(decoding: line.prefix(name.count), as: UTF8.self).lowercased() == name {
            var value = Array(line.dropFirst(name.count).drop(while: \.isBlank))
            while value.last?.isBlank == true { value.removeLast() }
            location = value.isEmpty ? nil : value
        }
    }

    private func readHead() {
        http?.read(status: status, location: location.map { HTTPLocation($0, relativeTo: url, ownHost: request.host) })
        reportDecision()
    }

    private func read(body piece: UnsafeRawBufferPointer) {
        grpc?.body += piece
        http?.read(piece)
        reportDecision()
    }

    private func reportDecision() {
        if http?.isDecided == true { onDecision.take()?() }
    }

    // MARK: Endings

    /// Nil if there was an answer.
    /// - Parameter code: How libcurl has ended the transfer.
    func failure(_ code: CURLcode) -> ProbeOutcome? {
        let isLongBody = code == CURLE_WRITE_ERROR && hasEnough
        guard code != CURLE_OK, !isLongBody, http?.isDecided != true, grpc?.isComplete != true else { return nil }
        if code == CURLE_SSL_CACERT_BADFILE {
            return .failure(CertificateAuthorities.current(chosen: caFile).unreadable)
        }
        if code == CURLE_PEER_FAILED_VERIFICATION, error.pointee != 0 { return .failure(String(cString: error)) }
        var reason = String(cString: curl_easy_strerror(code)).lowercased()
        guard code == CURLE_COULDNT_CONNECT else { return .failure(grpc == nil ? reason : "no gRPC answer: \(reason)") }
        var system = 0
        phi_curl_get(easy, CURLINFO_OS_ERRNO, &system)
        if system != 0 { reason = String(cString: strerror(Int32(system))).lowercased() }
        return .unreachable(reason, isRefusal: system == ECONNREFUSED)
    }

    /// What follows from the answer.
    var ending: HTTPChecks.Ending {
        if let grpc { return .outcome(grpc.outcome(status: status)) }
        switch http?.verdict {
        case .end(let outcome): return .outcome(outcome)
        case .follow(let url):
            let count = (request.redirect?.count ?? 0) + 1
            return .redirect(HTTPRedirect(to: url, count: count, cookies: cookies))
        case nil: return .outcome(.unknown("the request has no check"))
        }
    }

    private var cookies: [[CChar]] {
        let list = phi_curl_cookies(easy)
        defer { curl_slist_free_all(list) }
        var cookies: [[CChar]] = []
        var item = list
        while let present = item?.pointee {
            cookies.append(Array(UnsafeBufferPointer(start: present.data, count: strlen(present.data) + 1)))
            item = present.next
        }
        return cookies
    }
}

extension UInt8 {
    fileprivate var isBlank: Bool { " \t\r\n".utf8.contains(self) }
}

extension HTTPLocation {
    /// `CURLU_ALLOW_SPACE`, which headers before version 7.78 lack.
    private static let allowSpace: UInt32 = 1 << 11

    /// Resolves the value of the header as libcurl does when it follows a redirect by itself.
    ///
    /// - Parameter ownHost: The host that the probe asked first. An address has many spellings, and the location gets this one.
    fileprivate init(_ value: [UInt8], relativeTo base: String, ownHost: String) {
        let parts = curl_url()
        defer { curl_url_cleanup(parts) }
        func part(_ name: CURLUPart, flags: Int32 = 0) -> String? {
            var text: UnsafeMutablePointer<CChar>?
            guard curl_url_get(parts, name, &text, UInt32(flags)) == CURLUE_OK, let text else { return nil }
            defer { curl_free(text) }
            return String(cString: text)
        }
        self = .invalid
        let flags = UInt32(CURLU_URLENCODE | CURLU_NON_SUPPORT_SCHEME) | Self.allowSpace
        guard curl_url_set(parts, CURLUPART_URL, base, 0) == CURLUE_OK,
            curl_url_set(parts, CURLUPART_URL, value.map(CChar.init(truncatingIfNeeded:)) + [0], flags) == CURLUE_OK,
            let written = part(CURLUPART_HOST), let scheme = part(CURLUPART_SCHEME)
        else { return }
        let host = Punycode.host(written) ?? written
        guard host == written || curl_url_set(parts, CURLUPART_HOST, host, 0) == CURLUE_OK else { return }
        guard let text = part(CURLUPART_URL) else { return }
        let port = part(CURLUPART_PORT, flags: CURLU_DEFAULT_PORT).flatMap { UInt16($0) }
        let bare = host.filter { $0 != "[" && $0 != "]" }
        let isOwnAddress = InternetAddress(bare).map { $0 == InternetAddress(ownHost) } ?? false
        self = .url(URL(text, scheme: scheme, host: isOwnAddress ? ownHost : bare, port: port))
    }
}
