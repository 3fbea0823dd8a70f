import PhiAccrual

extension TransitionMessage {
    /// The `RunFacts` of a job, as its events have them.
    package struct Run: Hashable, Sendable {
        package var due: Timestamp?
        package var started: Timestamp?
        package var lastSuccess: Timestamp?
        package var failed: Timestamp?
        package var followsUnfinished = false
        package var successesNeeded = 1
        package var output: String?
        package var nextDeadline: Timestamp?
        package var hoursOff: Int?

        package init() {}

        init(_ facts: RunFacts) {
            due = facts.due.map(Timestamp.init(unixNanoseconds:))
            started = facts.started.map(Timestamp.init(unixNanoseconds:))
            lastSuccess = facts.lastSuccess.map(Timestamp.init(unixNanoseconds:))
            failed = facts.failed.map(Timestamp.init(unixNanoseconds:))
            followsUnfinished = facts.followsUnfinished
            successesNeeded = facts.successesNeeded
            output = facts.output
            nextDeadline = facts.nextDeadline.map(Timestamp.init(unixNanoseconds:))
            hoursOff = facts.hoursOff
        }
    }

    /// Nil unless the node is a job, and in events before version 0.5.
    package var run: Run? {
        get { reports.run }
        set { reports.run = newValue }
    }
}

extension TransitionMessage.Run: JSONObject {
    mutating func visit<Fields: JSONFields>(_ fields: inout Fields) throws(Fields.Failure) {
        try fields.field("due", &due)
        try fields.field("failed", &failed)
        try fields.field("follows_unfinished", &followsUnfinished)
        if hoursOff != nil || Fields.isReading { try fields.field("hours_off", &hoursOff) }
        try fields.field("last_success", &lastSuccess)
        if nextDeadline != nil || Fields.isReading { try fields.field("next_deadline", &nextDeadline) }
        if output != nil || Fields.isReading { try fields.field("output", &output) }
        try fields.field("started", &started)
        try fields.field("successes_needed", &successesNeeded)
    }
}
