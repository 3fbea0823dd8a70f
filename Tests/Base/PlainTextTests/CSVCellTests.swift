import PhiPlainText
import Testing

struct `A cell of CSV` {
    @Test(arguments: [
        ("edge/e-1", "edge/e-1"), ("a,b", #""a,b""#), (#""a"#, #""""a""#), ("a;=b", #""a;=b""#), ("#a", ##""#a""##),
        ("a ", #""a ""#), ("=1+1", #""'=1+1""#), ("@a", #""'@a""#), (" -a", #""' -a""#), ("＝a", #""'＝a""#),
        ("'+a", #""''+a""#), ("'a", "'a"), ("'a,", #""'a,""#),
    ])
    func `is no formula, and gives its text back`(text: String, cell: String) {
        #expect(CSVCell.written(text) == cell)
        guard cell.hasPrefix("\"") else { return }
        let contents = cell.dropFirst().dropLast().replacing("\"\"", with: "\"")
        #expect(contents.dropFirst(CSVCell.hasGuard(contents.utf8) ? 1 : 0) == text)
    }
}
