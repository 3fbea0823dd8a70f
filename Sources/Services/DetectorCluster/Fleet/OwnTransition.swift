import PhiAccrual
import PhiEvents
import PhiStateStore

/// One of this detector's transitions. A vote needs only a few of its fields, so the whole message is kept packed.
struct OwnTransition: Sendable {
    struct Packer: Sendable {
        fileprivate var events = EventPacker()
        fileprivate var policies = Interner<String>()
    }

    private let packed: PackedEvent
    let cause: String?
    let policy: String
    /// In seconds.
    let timeout: Double?
    let from: Verdict
    let to: Verdict
    let isJob: Bool

    init(_ message: TransitionMessage, packer: inout Packer) {
        packed = packer.events.pack(StoredEvent(.transition(message)))
        cause = message.cause
        policy = packer.policies.shared(message.threshold.policy)
        timeout = message.threshold.seconds
        from = message.from
        to = message.to
        isJob = message.isJob
    }

    var message: TransitionMessage? {
        guard case .transition(let message)? = try? EventMessage(packed.unpacked) else { return nil }
        return message
    }
}
