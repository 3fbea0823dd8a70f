import PhiAccrual
import PhiComparison
import PhiNetworkProfiles
import Testing

@Suite struct `Delays from a network profile` {
    /// Shares of gaps above about one and a half, two, and three intervals.
    private func shares(_ profile: LatenessProfile) throws -> [Double] {
        let table = try #require(profile.tables["last"]?.first)
        let sum = Double(table.reduce(0, +))
        // The buckets of a lateness of 1/2, 1, and 2 begin there.
        return [23, 27, 31].map { Double(table.dropFirst($0).reduce(0, +)) / sum }
    }

    // Not `lan`: half of it are the frames of a device that sends in regular bursts, which a profile does not describe as such.
    @Test(arguments: ["wan", "wifi", "cellular", "satellite"])
    func `have about the gaps that the profile was fitted to`(name: String) throws {
        let profile = try #require(try NetworkProfile.builtIn(name)).lateness
        var random = SplitMix64(seed: 1)
        let delays = profile.delays(100_000, using: &random)
        #expect(delays.allSatisfy { $0 >= 0 && $0.isFinite })
        var recording = RecordedArrivals(name: name, nodes: ["node"])
        var last = 0.0
        for (number, delay) in delays.enumerated() {
            last = max(last, Double(number) + delay)
            recording.append(Int64(number), at: Int64(last * 1e9), node: 0)
        }
        let fitted = try #require(LatenessProfile(of: recording))
        for (fitted, stated) in zip(try shares(fitted), try shares(profile)) {
            #expect(fitted > stated / 3 && fitted < 3 * stated, "\(fitted) instead of \(stated)")
        }
    }
}
