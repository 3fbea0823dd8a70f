import PhiArrivals

extension TraceError {
    /// `TraceReader` adds the name of the file.
    init(_ reason: String, line: Int? = nil, isOfOneLine: Bool = false) {
        self.init(file: "", line: line, reason: reason)
        self.isOfOneLine = isOfOneLine
    }

    /// The following lines can be read in spite of it.
    static func odd(_ reason: String) -> TraceError { TraceError(reason, isOfOneLine: true) }
}
