import Testing

@testable import PhiDetectorCluster

@Suite struct `An answer of etcd` {
    @Test(arguments: [
        (#"{"error":"x","message":"etcdserver: mvcc: database space exceeded","code":8}"#, EtcdError.Reason.full),
        (#"{"error":{"grpc_code":14,"message":"etcdserver: no leader"}}"#, .other("etcdserver: no leader")),
        (#"{"message":"etcdserver: request is too large"}"#, .tooLarge(limit: "--max-request-bytes")),
        (
            #"{"header":{"revision":"9223372036854775807"}}"#,
            .foreign(#"{"header":{"revision":"9223372036854775807"}}"#)
        ),
        (#"{"message":"etcdserver: authentication is not enabled"}"#, .needlessLogin),
        (#"{"message":"etcdserver: leader changed"}"#, .leaderChanged),
        (
            "CommonName of client sending a request against gateway will be ignored and not used as expected\n",
            .namedCertificate
        ),
        ("{}", .foreign("{}")), ("", .foreign("")),
    ])
    func `may be an error`(text: String, reason: EtcdError.Reason) {
        for isStreamed in [false, true] {
            #expect(throws: reason) { try EtcdAnswer(text.utf8, isStreamed: isStreamed) }
        }
    }

    @Test func `says whether any part of a transaction wrote`() throws {
        let (failed, written) = (
            #"{"response_txn":{"header":{}}}"#,
            #"{"response_txn":{"succeeded":true,"responses":[{"response_put":{}}]}}"#
        )
        for (parts, isEffective) in [(failed, false), ("\(failed),\(written)", true)] {
            let text = #"{"header":{"revision":"3"},"succeeded":true,"responses":[{"response_put":{}},\#(parts)]}"#
            #expect(try EtcdAnswer(text.utf8, isStreamed: false).isEffective == isEffective)
        }
    }
}
