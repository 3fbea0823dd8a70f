import NIOCore

/// Measures for one scrape at a time. Scrapes that wait share the next measurement, so none gets figures from before its request, and any
/// number of them costs a bounded share of a core.
actor Scrapes {
    private typealias Bodies = [ExpositionFormat: ByteBuffer]
    private let measure: @Sendable () async -> Metrics
    /// The measurement that was planned last.
    private var last: Task<Bodies, Never>?
    /// What waiting scrapes need; empty once that measurement has begun.
    private var formats: Set<ExpositionFormat> = []
    private var earliest = ContinuousClock.now

    /// The pause after a measurement is three times its duration, within these bounds.
    private static let pause = (min: Duration.milliseconds(200), max: Duration.seconds(2))
    /// A client that does not read keeps its body for 15 s. At 4 MB a second, all of them keep 60 MB.
    private static let pausePerByte = Duration.nanoseconds(250)

    init(measuring measure: @escaping @Sendable () async -> Metrics) { self.measure = measure }

    func body(in format: ExpositionFormat) async -> ByteBuffer {
        if formats.isEmpty {
            last = Task { [last] in
                _ = await last?.value
                return await nextBodies()
            }
        }
        formats.insert(format)
        return await last?.value[format] ?? ByteBuffer()
    }

    private func nextBodies() async -> Bodies {
        try? await Task.sleep(until: earliest)
        let (wanted, start) = (formats, ContinuousClock.now)
        formats = []
        let metrics = await measure()
        let bodies = Dictionary(uniqueKeysWithValues: wanted.map { ($0, ByteBuffer(string: metrics.text(in: $0))) })
        let size = bodies.values.reduce(0) { $0 + $1.readableBytes }
        earliest = .now + min(Self.pause.max, max(Self.pause.min, (.now - start) * 3, Self.pausePerByte * size))
        return bodies
    }
}
