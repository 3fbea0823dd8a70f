import PhiAccrual

// The messages of a gRPC health check. Sources: grpc/grpc, doc/PROTOCOL-HTTP2.md and doc/health-checking.md; Kubernetes,
// pkg/probe/grpc/grpc.go.

extension GRPCCheck {
    package func url(at host: String) -> String { "http://\(host.inURL):\(port)/grpc.health.v1.Health/Check" }

    package static let headers = ["Content-Type: application/grpc", "TE: trailers"]

    /// The body of the request: one uncompressed `HealthCheckRequest`, whose field 1 is the service.
    package var request: [UInt8] {
        var message: [UInt8] = []
        if !service.isEmpty {
            message = [0x0A]
            var length = service.utf8.count
            while length >= 0x80 {
                message.append(UInt8(length & 0x7F) | 0x80)
                length >>= 7
            }
            message += [UInt8(length)] + service.utf8
        }
        return [0] + [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: message.count >> $0) } + message
    }
}

/// The answer to a health check, as far as it has arrived.
package struct GRPCAnswer: Sendable {
    package var body: [UInt8] = []
    private var code: Int?
    private var message = ""

    private static let codes = [
        "OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS",
        "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED",
        "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED",
    ]
    private static let statuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]

    package init() {}

    /// Whether the server has ended the call. What becomes of the connection then says nothing.
    package var isComplete: Bool { code != nil }

    /// Reads a line of the headers or trailers, such as `grpc-status: 0`.
    package mutating func read(header line: String) {
        let name = line.prefix { $0 != ":" }
        let value = line[name.endIndex...].dropFirst().drop { $0 == " " }.prefix { !$0.isNewline }
        if name == "grpc-status" { code = Int(value) }
        if name == "grpc-message" { message = String(value.percentDecoded.prefix(100)).escapingControls }
    }

    /// - Parameter status: Of HTTP.
    package func outcome(status: Int) -> ProbeOutcome {
        guard let code else { return .failure("the answer is not gRPC: HTTP status \(status)") }
        guard code == 0 else {
            let name = Self.codes.indices.contains(code) ? Self.codes[code] : "\(code)"
            let detail = code == 12 ? "the server has no health service" : message
            return .failure("gRPC error \(name)\(detail.isEmpty ? "" : ": ")\(detail)")
        }
        guard let serving = servingStatus else { return .failure("the answer is no gRPC health status") }
        if serving == 1 { return .success() }
        return .failure("gRPC status \(serving < Self.statuses.count ? Self.statuses[Int(serving)] : "\(serving)")")
    }

    /// Field 1 of the one `HealthCheckResponse`; nil if the body is something else. Other fields are skipped.
    private var servingStatus: UInt64? {
        guard body.count >= 5, body[0] == 0, body[1..<5].reduce(0, { $0 << 8 | Int($1) }) == body.count - 5 else {
            return nil
        }
        var (rest, status) = (body[5...], UInt64(0))
        while !rest.isEmpty {
            guard let tag = Self.varint(&rest) else { return nil }
            let length: UInt64?
            switch tag & 7 {
            case 0:
                guard let value = Self.varint(&rest) else { return nil }
                if tag >> 3 == 1 { status = value }
                length = 0
            case 1: length = 8
            case 2: length = Self.varint(&rest)
            case 5: length = 4
            default: length = nil
            }
            guard let length, length <= rest.count else { return nil }
            rest = rest.dropFirst(Int(length))
        }
        return status
    }

    private static func varint(_ rest: inout ArraySlice<UInt8>) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}
