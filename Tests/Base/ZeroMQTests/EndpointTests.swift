import PhiZeroMQ
import Testing

@Suite struct `An endpoint` {
    @Test func `is its address, without security unless stated`() {
        let port = 7710
        let endpoint: Endpoint = "tcp://127.0.0.1:\(port)"
        #expect(endpoint == Endpoint("tcp://127.0.0.1:7710", security: .localOnly))
        #expect(endpoint != "tcp://127.0.0.1:7711")
        #expect("\(endpoint)" == "tcp://127.0.0.1:7710" && endpoint.address == "tcp://127.0.0.1:7710")
    }
}

@Suite struct `An endpoint without keys` {
    @Test(arguments: [
        "tcp://*:1", "tcp://0.0.0.0:1", "tcp://[::]:1", "tcp://127.example:1", "tcp://127.0.0.1:0;192.0.2.1:1",
        "epgm://lo;239.0.0.1:1",
    ])
    func `is refused beyond this machine`(address: String) throws {
        let socket = try Socket(.subscribe, in: Context())
        let binding = #expect(throws: ZeroMQError.self) { try socket.bind(to: Endpoint(address)) }
        let connecting = #expect(throws: ZeroMQError.self) { try socket.connect(to: Endpoint(address)) }
        #expect(binding?.description.contains("needs keys") == true)
        #expect(connecting?.code == binding?.code)
    }
}
