import PhiAccrual
import PhiConfiguration
import PhiNetworkProfiles
import PhiPlanning
import Testing

@testable import PhiCommands

@Suite struct `The forecast of timeouts` {
    private func read(_ file: String) throws -> EffectiveConfiguration {
        try ConfigurationSources(file: ("phi.yaml", Array(file.utf8)), environment: [:], options: [])
            .read { _ in try #require(NetworkProfile.any).lateness }
    }

    @Test func `says what the default policy means for a new node`() throws {
        let configuration = ServiceConfiguration()
        let timeouts = TimeoutForecast(
            AdaptiveModel.self, .init(profile: NetworkProfile.any?.lateness), configuration.levels.map(\.policy),
            on: .quiet,
            after: [1, 100, 10_000]
        ).timeouts.map { $0[0] }
        #expect(timeouts[0] < 7.5 && timeouts[1] < 3.4 && timeouts[2] < 3.3)
        #expect(timeouts[0] > timeouts[1] && abs(timeouts[1] - timeouts[2]) < 0.01)

        let sentences = configuration.timeoutForecast
        #expect(sentences.count == 1)
        let sentence = try #require(sentences.first)
        #expect(sentence.hasPrefix("level suspect: a new node is suspected after "))
        #expect(sentence.hasSuffix("; a killed process is suspected after 2 intervals"))
    }

    @Test func `says when a killed process is suspected`() throws {
        for (value, time) in [("500ms", "500ms"), ("0.5x", "1 intervals"), ("3s", "3s")] {
            let sentence = try read("on_close: \(value)").configuration.timeoutForecast.first
            #expect(sentence?.hasSuffix("; a killed process is suspected after \(time)") == true)
        }
    }
    @Test func `says that a timeout of at most one interval cannot work`() throws {
        let forecast = try read("levels: {suspect: timeout=1s}").configuration.timeoutForecast
        #expect(
            forecast.last?.hasPrefix("for a node that sends every second, timeout=1s of level suspect cannot") == true)
    }
    @Test func `says when a maximum timeout decides, and when it is too short`() throws {
        let forecast = try read("levels: {late: 'mistakes=1/1d,within=1.5x', gone: phi=12}").configuration
            .timeoutForecast
        #expect(
            forecast.dropFirst() == [
                "level late: within=1.5x is below two intervals, so one lost heartbeat causes a false suspicion",
                "level gone: even after 10,000 heartbeats of a node, phi=12 is not reached before the maximum timeout within=30x, which decides",
            ])
    }

    @Test func `says nothing about baseline detectors`() throws {
        #expect(try read("detector: akka").configuration.timeoutForecast == [])
    }
}
