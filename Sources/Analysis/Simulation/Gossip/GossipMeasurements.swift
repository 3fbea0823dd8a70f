import PhiAccrual
import PhiEvaluation
import PhiGossip

/// What gossip costs and how well it detects, measured in simulated clusters.
package struct GossipMeasurements {
    package var configuration = GossipAgent.Configuration()
    /// Of each agent's detector.
    package var detector: Detector.Configuration
    package var seed: UInt64 = 1

    package init(watching detector: Detector.Configuration) { self.detector = detector }

    private static let second: Int64 = 1_000_000_000

    private func cluster(of size: Int, detectors: Int) throws -> GossipCluster {
        try GossipCluster(of: size, configuration, detectors: detectors, watching: detector, seed: seed)
    }

    // MARK: Spread

    /// How soon all agents know of a new one and of a death.
    package struct Spread {
        package var agents: Int
        /// The agents' interval, in nanoseconds.
        package var interval: Int64
        /// Periods until an agent knew the new one: of the agents' median, and of all but 1 %.
        package var joinRounds: (median: Double, p99: Double)
        /// From a crash to the suspicion, in nanoseconds.
        package var detectionTime: (median: Int64?, p99: Int64?)
        /// Crashes times detectors, and how many of them were missed.
        package var deaths: Int
        package var missed: Int
        package var bytes: Double  // per node and second
    }

    /// - Parameter learning: Intervals before the first join.
    package func spread(agents: Int, detectors: Int, joins: Int, crashes: Int, learning: Int64) throws -> Spread {
        var cluster = try cluster(of: agents + joins, detectors: detectors)
        cluster.start(0..<agents)
        cluster.run(until: 10 * configuration.every)
        let (start, bytes) = (cluster.now, cluster.bytes)
        cluster.run(until: start + learning * cluster.agents[0].interval)
        let sent = Double(cluster.bytes - bytes) / Double(agents) / (Double(cluster.now - start) / 1e9)
        var rounds: [Double] = []
        for join in 0..<joins { rounds += roundsOfJoin(agents + join, after: agents, in: &cluster) }
        rounds.sort()
        let crashed = cluster.now
        // Agents without a detector, if there are such.
        for index in 0..<crashes {
            cluster.crash(agents - 1 - index)
            cluster.run(until: cluster.now + configuration.every / 3)
        }
        cluster.run(until: cluster.now + min(10, learning) * cluster.agents[0].interval)
        let report = cluster.report(from: crashed)
        return Spread(
            agents: agents, interval: cluster.agents[0].interval,
            joinRounds: (Self.quantile(0.5, of: rounds), Self.quantile(0.99, of: rounds)),
            detectionTime: (report.detectionTime(quantile: 0.5), report.detectionTime(quantile: 0.99)),
            deaths: report.deaths, missed: report.missed, bytes: sent)
    }

    /// For each agent, the periods until it knew the new one.
    private func roundsOfJoin(_ number: Int, after agents: Int, in cluster: inout GossipCluster) -> [Double] {
        cluster.start(number, joining: (number * 7) % agents)
        return rounds(in: &cluster, untilEachOf: 0..<agents) { $0.counter(of: number) != nil }
    }

    /// For each agent, the periods until it met a condition, in rising order.
    private func rounds(
        in cluster: inout GossipCluster, untilEachOf agents: Range<Int>, _ isMet: (GossipAgent) -> Bool
    ) -> [Double] {
        let start = cluster.now
        var rounds: [Double] = []
        var missing = Array(agents)
        while !missing.isEmpty, cluster.now < start + 100 * configuration.every {
            cluster.run(until: cluster.now + configuration.every / 10)
            let before = missing.count
            missing.removeAll { isMet(cluster.agents[$0]) }
            let time = Double(cluster.now - start) / Double(configuration.every)
            rounds += Array(repeating: time, count: before - missing.count)
        }
        return rounds + Array(repeating: .infinity, count: missing.count)
    }

    /// Starts all agents within one period, with the first one as their only seed.
    /// - Returns: The periods until an agent knew all others: of the agents' median, and of the last one.
    package func massJoin(agents: Int) throws -> (median: Double, last: Double) {
        var cluster = try cluster(of: agents, detectors: 0)
        cluster.start(0..<1)
        for number in 1..<agents { cluster.start(number, joining: 0) }
        let rounds = rounds(in: &cluster, untilEachOf: 0..<agents) { $0.nodeCount == agents - 1 }
        return (Self.quantile(0.5, of: rounds), Self.quantile(1, of: rounds))
    }

    private static func quantile(_ share: Double, of sorted: [Double]) -> Double {
        sorted.isEmpty ? .nan : sorted[min(sorted.count - 1, Int(share * Double(sorted.count)))]
    }

    // MARK: Traffic

    /// What an agent sends per second, and how often it learns of each other one, in nanoseconds.
    package func traffic(agents: Int) throws -> (messages: Double, bytes: Double, interval: Double) {
        var cluster = try cluster(of: agents, detectors: 0)
        cluster.start(0..<agents)
        cluster.run(until: 10 * configuration.every)
        cluster.run(until: cluster.now + 2 * cluster.agents[0].interval)
        let (start, messages, bytes, arrivals) = (cluster.now, cluster.messages, cluster.bytes, cluster.arrivals)
        cluster.run(until: cluster.now + 10 * cluster.agents[0].interval)
        let time = Double(cluster.now - start)
        return (
            Double(cluster.messages - messages) / Double(agents) / (time / 1e9),
            Double(cluster.bytes - bytes) / Double(agents) / (time / 1e9),
            time * Double(agents * (agents - 1)) / Double(max(1, cluster.arrivals - arrivals))
        )
    }

    // MARK: False suspicions

    package struct Accuracy {
        package var mistakes: Int
        /// Sum over all pairs of agents, in days.
        package var days: Double
    }

    /// - Parameters:
    ///   - loss: Share of messages that are lost.
    ///   - pausedShare: Share of agents that are stopped at each instant, each for two seconds.
    package func accuracy(agents: Int, loss: Double, pausedShare: Double, time: Int64) throws -> Accuracy {
        var cluster = try cluster(of: agents, detectors: agents)
        cluster.network.loss = loss
        cluster.start(0..<agents)
        var random = SplitMix64(seed: seed &+ 1)
        let learning = 300 * Self.second
        while cluster.now < learning + time {
            for number in 0..<agents where Double.random(in: 0..<1, using: &random) < pausedShare {
                cluster.pause(number, for: 2 * Self.second)
            }
            cluster.run(until: cluster.now + 2 * Self.second)
        }
        let report = cluster.report(from: learning)
        // No agent watches itself.
        return Accuracy(mistakes: report.mistakes, days: report.upTime * Double(agents - 1) / Double(agents) / 86_400)
    }

    // MARK: Cuts

    package struct Cut {
        /// On the smaller side, on the other one, and after the cut.
        package var smaller: (suspicions: Int, holds: Int)
        package var greater: (suspicions: Int, holds: Int)
        package var afterwards: (suspicions: Int, holds: Int)
        /// From the end of the cut until no running agent is suspected, in nanoseconds; nil if some are at the end.
        package var recovery: Int64?
    }

    /// Cuts the last agents off from the others.
    package func cut(_ count: Int, of agents: Int, for time: Int64) throws -> Cut {
        var cluster = try cluster(of: agents, detectors: agents)
        cluster.start(0..<agents)
        cluster.run(until: 300 * Self.second)
        let (start, smaller, greater) = (cluster.now, (agents - count)..<agents, 0..<(agents - count))
        cluster.move(smaller, toSide: 1)
        cluster.run(until: start + time)
        let healed = cluster.now
        let during = [smaller, greater].map { cluster.counts(of: $0, from: start) }
        cluster.move(smaller, toSide: 0)
        cluster.run(until: healed + 120 * Self.second)
        let after = cluster.counts(of: 0..<agents, from: healed)
        return Cut(
            smaller: (during[0].suspicions, during[0].holds), greater: (during[1].suspicions, during[1].holds),
            afterwards: (after.suspicions, after.holds),
            recovery: cluster.suspicions == 0 ? max(0, (after.lastRecovery ?? healed) - healed) : nil)
    }
}
