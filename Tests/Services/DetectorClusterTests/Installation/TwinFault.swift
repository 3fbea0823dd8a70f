/// What may happen to one of three detectors, or to their etcd.
enum TwinFault: CaseIterable {
    case killed, emptied, restored, rebooted, frozen, fullDisk, slow
    case cutFromEtcd, cutFromNodes, cutFromAll, cutFromReceivers, silentWatch, etcdAway
    case wrongClock, startedWithWrongClock

    var losesDisk: Bool { self == .emptied || self == .restored }
    var endsProcess: Bool { [.killed, .emptied, .restored, .rebooted, .startedWithWrongClock].contains(self) }

    var maxSeconds: Int {
        [.rebooted, .frozen, .fullDisk, .cutFromEtcd, .cutFromReceivers, .silentWatch, .etcdAway].contains(self)
            ? 75 : 35
    }

    /// Seconds by which a page of the cluster may be later. A sender gets 10 s to deliver, and a watch two attempts of 4 s. The
    /// detectors are alone 5 s after etcd has gone, and vote on jobs 8 s after it is back.
    var maxDelay: Int { [.cutFromReceivers, .silentWatch, .etcdAway].contains(self) ? 17 : 10 }
}
