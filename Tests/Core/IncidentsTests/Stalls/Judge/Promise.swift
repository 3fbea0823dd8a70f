/// What users are promised about one absence that the detector has suspected. All times are seconds since the world began.
///
/// > A node alerts 10 s after its suspicion, or after a minute of mere silence if its group has stalls. It alerts sooner if it flaps,
/// > and has been away for most of the time.
///
/// The promise leaves some freedom: an alert may wait for a failing domain, or for an observer that has restarted. So each time is a
/// window. If a node returns within such a window, both outcomes are right, and it is open whether its group now has stalls. The windows
/// of that group's later absences then allow both answers.
///
/// The numbers here are those of the manual. They are written again on purpose, so that no change of the product changes them.
struct Promise {
    struct Window {
        var earliest: Double
        var latest: Double

        init(_ earliest: Double, _ latest: Double) {
            self.earliest = earliest
            self.latest = latest
        }

        init(at time: Double) { self.init(time, time) }

        func notBefore(_ other: Window) -> Window { Window(max(earliest, other.earliest), max(latest, other.latest)) }
    }

    static let usualWait = 10.0
    static let minute = 60.0
    static let graceOfClosing = 2.0
    static let longestWaitForProbe = 12.0
    static let longestWaitForDomain = 10.0
    /// An alert that opens after the node's return stays for this long.
    static let timeToDeliver = 10.0
    /// The time for which events may be on their way to the observer, with a margin.
    static let tolerance = 0.15
    /// An alert may be this much too early. The grace of a closing is two intervals, and the detector only estimates an interval.
    static let precision = 0.05

    let absence: Absence
    let episode: Story.Episode
    let suspicion: Feed.Suspicion
    /// When the trouble has outlasted its wait. A crash or a bad run that lasts until then is told, even afterwards.
    let lasted: Double
    /// When the alert opens if the node is still absent, and no incident of other nodes takes it in.
    let opening: Window
    /// From when on it may alert because it flaps; nil if it does not. `AbsenceTests` check that such an alert comes.
    var loop: Double?

    var earliestOpening: Double { min(opening.earliest, loop ?? .infinity) }

    /// Whether the end of the absence shows that the node had really failed.
    var provesFailure: Bool { absence.endsInNewLife || absence.node.role == .job }
    var mustBeTold: Bool { absence.end > (provesFailure ? lasted : opening.latest) + Self.tolerance }
    var mayBeTold: Bool {
        absence.end > min(provesFailure ? lasted : opening.earliest, loop ?? .infinity) - Self.tolerance
    }
}

extension Promise: CustomStringConvertible {
    var description: String {
        "\(absence), suspected at \(suspicion.at.brief), due \(opening.earliest.brief)–\(opening.latest.brief)"
    }
}
