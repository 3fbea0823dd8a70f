/// The quality of service of a detector on one trace, pooled over its nodes.
///
/// Times are seconds. Every number is finite; values that the trace does not determine are nil.
///
/// Source: the quality of service of Chen, Toueg and Aguilera, “On the quality of service of failure detectors”,
/// IEEE Transactions on Computers 51 (2002).
package struct QualityReport: Hashable, Sendable {
    package var samples: Int  // fresh arrivals after the warm-up
    package var nodes: Int  // with at least one arrival
    package var losses: Int  // sequence numbers between samples that never arrived as fresh heartbeats
    package var undefinedDeadlines: Int  // samples that set no deadline
    package var undefinedPhis: Int  // samples whose φ was undefined or NaN
    package var interval: Double?  // s; median over nodes of the mean gap per sequence step, whole trace

    package var observedTime: Double  // s; up-time with a deadline in force, summed over nodes
    /// In a replay, by `SuspicionEnding`. In a comparison or a forecast, whose nodes are always up, by `MistakeRule`.
    package var mistakes: Int
    package var closingMistakes = 0  // only in a replay; not among `mistakes`
    package var outages = 0  // likewise
    /// Those of the outages that only failed checks show, because they have caused no suspicion.
    package var unnoticedOutages = 0
    package var mistakeRate: Double?  // λ_M; per second of observed time
    package var mistakesPerHeartbeat: Double?  // per sample with a deadline in force before it
    package var mistakeDuration: Double?  // E[T_M], s
    package var mistakeRecurrence: Double?  // E[T_MR], s; from start to start on the same node
    package var queryAccuracy: Double?  // P_A, 0 ... 1; share of observed time without suspicion

    package var margin: Double?  // s; mean of deadline − arrival that set it; below 0 if most had already passed
    package var medianTimeout: Double?  // s; median over nodes of their mean timeouts
    /// Mean of arrival − sent, in seconds. Nil if some send time is unknown; detection times then assume delays of 0.
    package var delay: Double?
    package var detectionTime: Double?  // E[T_D], s; includes `delay`
    // Detection times that so many of 100 crashes do not exceed, in seconds. Here and in the mean, all nodes crash equally often.
    package var detectionTimeMedian: Double?
    package var detectionTimeP90: Double?
    package var detectionTimeP99: Double?

    package var calibration: [Calibration]  // for φ = 1, 2, 3, 4
}
