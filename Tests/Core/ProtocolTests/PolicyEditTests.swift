import PhiAccrual
import Testing

@testable import PhiEvents
@testable import PhiRequests

@Suite struct `An edit of a policy` {
    private func result(of edit: String, on policy: String) throws -> String {
        try PolicyEdit(parsing: edit).applied(to: Policy(parsing: policy)).description
    }

    @Test(
        arguments: ["price=15000,initially=1/1000hb", "mistakes=1/1d", "phi=8"],
        ["", ",after=2s", ",within=9s", ",after=3x,within=20x"])
    func `changes the bounds that it names, and nothing else`(rule: String, bounds: String) throws {
        let before = try Policy(parsing: rule + bounds)
        for text in ["after=7s", "within=5s", "within=never", "after=4x,within=6x", " within = 8s , after = 1s"] {
            let edit = try PolicyEdit(parsing: text)
            #expect(try PolicyEdit(parsing: edit.description) == edit)
            let (named, after) = (try Policy(parsing: "phi=1,\(text)"), try edit.applied(to: before))
            #expect(after.rule == before.rule)
            #expect(after.after == (named.after ?? before.after))
            #expect(after.within == (named.within ?? before.within))
        }
    }

    @Test func `with a rule replaces the whole policy`() throws {
        #expect(try result(of: "price=1000", on: "phi=8,after=2s") == "price=1000")
    }

    @Test(arguments: [
        ("after=7s", "timeout=5s", "the fixed timeout=5s"),
        ("within=5s", "phi=8,after=7s", "after=7s is longer than within=5s"),
        ("after=soon", "phi=8", #"invalid setting "after=soon": after must be a duration"#),
        ("after=7s,price=5", "phi=8", "must follow a price"), ("", "phi=8", "invalid policy"),
    ]) func `is refused with the cause`(edit: String, policy: String, cause: String) {
        let error = #expect(throws: ControlError.self) { try result(of: edit, on: policy) }
        #expect(error?.message.contains(cause) == true, "\(error?.message ?? "")")
    }
}
