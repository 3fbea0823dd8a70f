import PhiAccrual
import PhiEvents
import PhiRoles
import PhiZeroMQ
import Testing

/// The public keys of the examples in zmq_curve(7).
private let (first, second) = ("Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID", "rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7")

@Suite struct `A role file` {
    @Test(arguments: [
        (Role.publishers, "short *", "40 characters"), (.publishers, "\(second.dropLast())~ *", "Z85"),
        (.publishers, second, "rights are missing"), (.publishers, "\(second) edge", "invalid right"),
        (.publishers, "\(second) a/*, b/*", "invalid right"),
        (.publishers, "\(first) edge/*", "line 2 has the same key"),
        (.publishers, "\(second) * expire=2030-01-01", "invalid option"),
        (.publishers, "\(second) * expires=2030-02-30", "invalid option"),
        (.publishers, "\(second) * expires=2030-01-01 starts=2031-01-01", "before it starts"),
        (.watchers, "\(second) e1/suspect/edge", "invalid right"), (.watchers, "\(second) e1/suspect/", "4.3.5"),
        (.publishers, "# a comment\r\(second) *", "carriage return"),
        (.operators, "\(second) read,write", "\"write\""),
    ])
    func `is refused with the line and the reason`(role: Role, line: String, reason: String) {
        let error = #expect(throws: InvalidRoleLine.self) {
            try RoleFile(parsing: "# comment\r\n\(first) *\r\n\r\n\(line)", as: role, canFilter: false)
        }
        #expect(error?.number == 4)
        #expect(error?.reason.contains(reason) == true)
    }

    @Test func `may end all lines with CR`() throws {
        let file = try RoleFile(parsing: "# comment\r\(first) *\r\(second) a/*\r", as: .publishers)
        #expect(file.lines.map(\.number) == [2, 3])
    }

    @Test func `with a secret is refused, and the secret is not repeated`() throws {
        let key = try #require(try CurveSecretKey().fileText(name: "a").split(separator: "\n").last)
        for (role, secret) in [(Role.operators, String(key)), (.tokens, BearerToken().text)] {
            let error = #expect(throws: InvalidRoleLine.self) { try RoleFile(parsing: "\(secret) *", as: role) }
            #expect(error?.reason.contains(secret) == false)
        }
    }
}

@Suite struct `Access rules` {
    private var rules = AccessRules()

    private mutating func apply(_ role: Role, _ text: String, at time: String = "2030-01-01T00:00:00Z") throws {
        let now = try #require(Timestamp(time))
        rules.apply([role: try RoleFile(parsing: text, as: role)], at: now)
    }

    @Test mutating func `never give the number of a removed key to another one`() throws {
        try apply(.operators, "\(first) *")
        try apply(.operators, "\(second) *")
        #expect(try rules.number(of: CurvePublicKey(second).bytes) == 1)
        #expect(rules[0]?.rights == Rights())
    }

    @Test mutating func `admit a key from its start until it expires`() throws {
        let line = "\(first) edge/* starts=2030-01-01 alice expires=2030-02-01"
        let node = try NodeIdentity(group: "edge", name: "a")
        try apply(.publishers, line, at: "2029-12-31T23:59:59Z")
        #expect(rules[0]?.rights == Rights())
        #expect(rules[0]?.lapse == "line 1 of publishers starts at 2030-01-01T00:00:00Z, and the clock is before that")
        try apply(.publishers, line)
        #expect(rules[0]?.rights.mayPublish(for: node) == true)
        #expect(rules[0]?.rights.mayPublish(for: nil) == false)
        #expect(rules.validity.upperBound == Timestamp("2030-02-01T00:00:00Z")?.unixNanoseconds)
        try apply(.publishers, line, at: "2030-02-01T00:00:00Z")
        #expect(rules[0]?.rights == Rights())
    }

    @Test mutating func `disconnect watchers only if one loses a topic`() throws {
        try apply(.watchers, "\(first) e1/suspect/edge/")
        let narrow = rules
        try apply(.watchers, "\(first) e1/suspect/\n\(second) *")
        #expect(!rules.hidesTopics(after: narrow))
        #expect(narrow.hidesTopics(after: rules))
    }

    @Test(arguments: [("", ["e1/a/", "b1/"]), ("e1/a", ["e1/a/"]), ("e1/a/b", ["e1/a/b"]), ("e1/ab/", [])])
    mutating func `narrow a subscription to the topics of its key`(wanted: String, visible: [String]) throws {
        try apply(.watchers, "\(first) e1/a/")
        #expect(rules[0]?.rights.visiblePrefixes(within: Array(wanted.utf8)) == visible.map { Array($0.utf8) })
    }
}
