import Testing

@testable import PhiDetectorHTTP

@Suite struct `The date of a response` {
    @Test(arguments: [
        (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
        (-1, "Wed, 31 Dec 1969 23:59:59 GMT"), (1_709_251_199, "Thu, 29 Feb 2024 23:59:59 GMT"),
    ])
    func `has the fixed form of RFC 9110`(unixSeconds: Int64, text: String) {
        #expect(HTTPDate(unixNanoseconds: unixSeconds * 1_000_000_000 + 999_999_999).description == text)
    }
}
