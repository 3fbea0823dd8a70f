import PhiAccrual

extension LongTimeout {
    /// Why the timeout is long, and when it will be back.
    /// - Parameter silence: The time since the node's last heartbeat, in nanoseconds.
    package func explanation(afterSilence silence: Int64) -> String {
        let comparison = "\(timeout.seconds.formattedDuration) instead of \(minimum.seconds.formattedDuration)"
        return "The timeout is \(comparison), because \(reason(afterSilence: silence)). \(outlook)"
    }

    private func reason(afterSilence silence: Int64) -> String {
        switch cause {
        case .silence(let length, let before):
            let ago = before.addingSaturated(silence).seconds.formattedDuration
            return "heartbeats stopped for \(length.seconds.formattedDuration) and returned \(ago) ago"
        case .longGaps(let count, let all):
            return "about \(count) in \(counted(all, "heartbeat")) have come after a gap of two intervals or more"
        case .batches(let period):
            return "heartbeats arrive in batches, up to \(period.seconds.formattedDuration) apart"
        case .regularStall: return "the node has come back from similar silences several times"
        case .start: return "the node has just started, and announces no interval"
        case .slowDetector: return "the detector itself is late in reading heartbeats"
        case .fewHeartbeats(let count):
            return "Phi has learned from only \(counted(count, "heartbeat")) so far, and cannot rule out longer delays"
        }
    }

    private var outlook: String {
        if case .batches = cause { return "It is back to normal when they arrive one by one." }
        if case .regularStall = cause { return "It is back to normal when Phi no longer expects them." }
        if case .start = cause { return "It is back to normal when the node's first steps have shown its pace." }
        if case .slowDetector = cause { return "It is back to normal when the detector has caught up." }
        guard let heartbeatsLeft else { return "It stays long for more than \(Self.horizon) heartbeats." }
        let unit = heartbeatsLeft < 200 ? 10 : 100
        let rounded = heartbeatsLeft < unit ? heartbeatsLeft : (heartbeatsLeft + unit / 2) / unit * unit
        return "It is back to normal after about \(counted(rounded, "more punctual heartbeat"))."
    }
}
