import Testing

@testable import PhiDetectorHTTP

@Suite struct `A listener of events` {
    @Test(
        arguments: [
            (nil, .snapshot(.new)), ("", .snapshot(.new)), ("7-9", .snapshot(.gone)), ("7-10", .after(10)),
            ("7-20", .after(20)),
            ("7-21", .snapshot(.future)), ("8-15", .snapshot(.otherEpoch)), ("7--15", .snapshot(.malformed)),
            ("15", .snapshot(.malformed)),
        ] as [(String?, StreamOptions.Start)])
    func `continues only where the log has all events`(lastID: String?, start: StreamOptions.Start) throws {
        #expect(
            try StreamOptions(Parameters(of: nil), lastID: lastID, levels: []).start(inEpoch: 7, available: 10...20)
                == start)
    }

    @Test(arguments: [
        "tail=-1", "tail=1&tail=2", "group", "group=%", "group=%c3", "view=all", "follow=a", "kind=x", "node=//", "x=1",
        "keep=true", "view=members&keep=yes", "kind=notice&to=suspected",
    ])
    func `is refused with an invalid parameter`(query: String) {
        #expect(throws: (any Error).self) { try StreamOptions(Parameters(of: "/?" + query), lastID: nil, levels: []) }
    }
}

@Suite struct `The OpenAPI file` {
    @Test func `has each path of the API, and no other`() {
        let paths = pageSources["openapi.yaml"]?.split(separator: "\n").filter { $0.hasPrefix("  /") }.map {
            String($0.dropFirst(3).dropLast())
        }
        let dialects = paths?.compactMap { PingURL.Dialect(of: "/" + $0) } ?? []
        #expect(Set(dialects) == Set(PingURL.Dialect.allCases))
        let heartbeats = paths?.count { HeartbeatURL.matches("/" + $0) } ?? 0
        #expect(heartbeats == 2)
        #expect(
            paths?.dropLast(heartbeats + dialects.count).sorted()
                == (API.Operation.allCases.map(\.rawValue) + ["events"]).sorted())
    }
}
