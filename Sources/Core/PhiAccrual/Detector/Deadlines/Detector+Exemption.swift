extension Detector {
    /// Keeps the node's present silence from being learned as a gap. For replays, which know its cause in hindsight.
    package mutating func exemptSilence(of key: NodeKey) {
        guard let slot = nodes.slot(of: key) else { return }
        nodes[slot].flags.insert(.exempt)
    }
}
