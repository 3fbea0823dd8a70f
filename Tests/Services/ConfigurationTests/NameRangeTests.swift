import Testing

@testable import PhiConfiguration

@Suite struct `A range of names` {
    @Test(arguments: [
        ("web-{1..3}", "web-1 web-2 web-3"), ("{08..10}x", "08x 09x 10x"), ("r{1..2}-{0..1}", "r1-0 r1-1 r2-0 r2-1"),
        ("a{7..7}", "a7"), ("plain", "plain"), ("{a}", "{a}"),
    ]) func `is expanded as by Bash`(text: String, names: String) throws {
        #expect(try NameRange.names(of: text, limit: 10).joined(separator: " ") == names)
    }

    @Test(arguments: [
        ("web-{3..1}", "descends"), ("{1..4000000000}", "too many names"), ("{1..2000}{1..2000}", "too many names"),
        ("w{1-3}", "no valid range"), ("w{a..c}", "no valid range"), ("w{1..9..2}", "no valid range"),
        ("a/{1..2}", "separates group and node"),
    ]) func `is refused with the reason`(text: String, reason: String) {
        let problems = problems("groups: {web: {expect: ['\(text)']}}")
        #expect(problems.count == 1 && problems[0].contains(reason), "\(problems)")
    }
}
