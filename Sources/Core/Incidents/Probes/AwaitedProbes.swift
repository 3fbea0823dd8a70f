import PhiAccrual

/// The nodes about whose probes incidents need a notice that the detector would not publish by itself.
package struct AwaitedProbes: Sendable {
    /// Their alerts have begun to wait for a result. The detector should publish the next probe that fails.
    package var ofSuspected: [NodeIdentity] = []
    /// They were unstable before a restart. The detector should go on saying so, until they are steady.
    package var ofUnstable: [NodeIdentity] = []

    package var isEmpty: Bool { ofSuspected.isEmpty && ofUnstable.isEmpty }
}
