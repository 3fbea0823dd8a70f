import PhiAccrual
import PhiConfiguration
import PhiDurableFiles
import PhiEvents
import PhiRequests
import PhiStateStore

/// One line of a `PausePlan`.
struct PauseEntry: Sendable {
    enum Kind: Equatable {
        case request
        case window
        /// The entry with this id has been ended early for the target.
        case exemption(from: Int64)
    }

    static let reasonOfWindows = "maintenance window"

    /// About when it was added, in Unix nanoseconds. It is higher than the ids of all earlier entries. That of a window is lower.
    let id: Int64
    let kind: Kind
    let target: NodeTarget
    let until: Instant
    var reason = ""
    /// Whether the pause ends for a node that is back.
    var endsWhenHeard = false
    /// Whether the pause is for incidents alone, and never reaches the detector.
    var isAlertsOnly = false
    /// Whether the node has paused itself.
    var isOwn = false

    /// The same in all detectors of a cluster, so that a node that is resumed at one of them leaves the window everywhere.
    static func id(of window: MaintenanceWindow, endingAt end: Int64) -> Int64 {
        let parts = ["\(window.nodes)", "\(end)"] + (window.isAlertsOnly ? ["alerts"] : [])
        return 1 + (Int64(fingerprint(parts).prefix(13), radix: 16) ?? 0)
    }

    var isPause: Bool { kind == .request || kind == .window }
    /// Whether it is a pause in which the detector does not suspect its nodes.
    var isAbsence: Bool { isPause && !isAlertsOnly }

    var needsLabels: Bool {
        guard case .all(let selection) = target else { return false }
        return !selection.labels.isEmpty
    }

    /// Whether this entry of a selection is the window with this end, or has ended it. The wall clock may have been slewed since.
    func isOfWindow(endingAt end: Instant) -> Bool {
        kind != .request && max(until, end) - min(until, end) < .seconds(1)
    }
}

extension PauseEntry {
    func alertPause(except resumed: Set<NodeIdentity>, _ wallOffset: Int64, at now: Instant) -> AlertPause {
        AlertPause(
            of: target, except: resumed,
            until: Timestamp(unixNanoseconds: until.nanoseconds.addingSaturated(wallOffset)),
            secondsLeft: max(.zero, until - now).nanoseconds.seconds, reason: reason)
    }
}

extension [PauseEntry] {
    /// An order that is the same in each run.
    var byID: [PauseEntry] { sorted { $0.id < $1.id } }
}

/// An entry is stored as the request `pause` or `pause-alerts`, or as `resume` with the id of the entry that it has ended.
extension PauseEntry {
    /// Nil if the stored request cannot be read.
    init?(_ stored: StoredSelectionPause, wallOffset: Int64) {
        guard let frame = try? WireJSON.decode(ControlFrame.self, from: stored.request) else { return nil }
        id = stored.id
        until = Instant(nanoseconds: stored.until.subtractingSaturated(wallOffset))
        switch try? frame.request() {
        case .detector(.pause(let request))?:
            target = request.target
            reason = request.reason
            endsWhenHeard = request.endsWhenHeard
            isAlertsOnly = request.isAlertsOnly
            isOwn = request.isOwn
            // Earlier versions stored no id with requests either.
            kind = frame.id == 0 && reason == Self.reasonOfWindows ? .window : .request
        case .detector(.resume(let resumed))?:
            target = resumed
            kind = .exemption(from: frame.id)
        default: return nil
        }
    }

    /// Nil for a window.
    func shared(wallOffset: Int64) -> SharedRecord? {
        guard kind != .window, let stored = stored(wallOffset: wallOffset) else { return nil }
        return .pause(id: id, until: stored.until, request: stored.request)
    }

    func stored(wallOffset: Int64) -> StoredSelectionPause? {
        // The row has the end, so the request's duration does not matter.
        let request = try? PauseRequest(
            target, for: .seconds(1), endsWhenHeard: endsWhenHeard, isAlertsOnly: isAlertsOnly, isOwn: isOwn,
            reason: reason)
        guard let request else { return nil }
        var frame = ControlFrame(.detector(isPause ? .pause(request) : .resume(target)))
        switch kind {
        case .request: frame.id = id
        case .window: frame.id = 0
        case .exemption(let ended): frame.id = ended
        }
        guard let json = try? WireJSON.encode(frame) else { return nil }
        return StoredSelectionPause(id: id, until: until.nanoseconds.addingSaturated(wallOffset), request: json)
    }
}
