import HTTPTypes
import HummingbirdCore
import NIOCore
import PhiEvents

/// Why a request is not answered. Its body is the error of the control socket.
struct Failure: Error {
    let status: HTTPResponse.Status
    let error: ControlError

    static let noAnswer = Failure(
        .serviceUnavailable, .refused, "the detector does not answer: it is starting or stalled")
    static let late = Failure(
        .serviceUnavailable, .busy, "the detector is too busy to answer in time: try again in a few seconds")

    init(_ status: HTTPResponse.Status, _ code: ControlError.Code, _ message: String) {
        (self.status, error) = (status, ControlError(code, message))
    }

    init(_ error: any Error) {
        if let failure = error as? Failure {
            self = failure
            return
        }
        self.error = error as? ControlError ?? ControlError(.malformed, "\(error)")
        status =
            switch self.error.code {
            case .malformed, .invalidPolicy, .unknownLevel: .badRequest
            case .unknownRequest, .unknownNode, .noMatch: .notFound
            case .gone, .otherEpoch: .gone
            case .forbidden: .forbidden
            case .busy: .tooManyRequests
            case .refused: .conflict
            }
    }

    var json: [UInt8] { (try? WireJSON.encode(["error": error])) ?? [] }

    /// The fields that tell the sender of a ping or a heartbeat what to do next.
    var senderFields: HTTPFields {
        switch status {
        case .unauthorized: [.wwwAuthenticate: "Bearer"]
        case .methodNotAllowed: [.allow: "GET, HEAD, POST"]
        case .tooManyRequests, .serviceUnavailable: [.retryAfter: "1"]
        default: [:]
        }
    }

    var response: Response {
        var response = Response(status, json: json)
        if status == .unauthorized { response.headers[.wwwAuthenticate] = "Bearer" }
        if status == .tooManyRequests { response.headers[.retryAfter] = "1" }
        return response
    }
}

extension Optional {
    /// - Throws: If the detector did not answer.
    func answered() throws(Failure) -> Wrapped {
        guard let self else { throw .noAnswer }
        return self
    }
}

extension Response {
    init(_ status: HTTPResponse.Status, _ type: String, _ body: ResponseBody) {
        self.init(
            status: status,
            headers: [
                .contentType: type, .cacheControl: "no-store", .connection: "close", .xContentTypeOptions: "nosniff",
            ], body: body)
    }
    init(_ status: HTTPResponse.Status, _ type: String, _ body: ByteBuffer) {
        self.init(status, type, ResponseBody(byteBuffer: body))
    }
    init(_ status: HTTPResponse.Status = .ok, json: [UInt8]) {
        self.init(status, "application/json", ByteBuffer(bytes: json))
    }
}
