import PhiAccrual

/// The effect of reading a configuration again while the service runs.
package struct Reload: Hashable, Sendable {
    /// The configuration from now on: the old one with every change that needs no restart.
    package var configuration: ServiceConfiguration
    /// A sentence for each applied change.
    package var applied: [String] = []
    /// A sentence for each change that needs a restart and is not applied.
    package var refused: [String] = []
}

/// A reload has found the configuration file empty. A full disk or a broken template causes that more often than a person does.
package struct EmptiedConfiguration: Error, CustomStringConvertible {
    package let description =
        "the configuration file has become empty: restore it, or write 'notify: []' into it if you want the defaults"
}

extension ServiceConfiguration {
    /// Refuses a file that has lost all its keys. A detector that has started with an empty file can still reload its other files.
    package func checkReload(from old: ServiceConfiguration) throws(EmptiedConfiguration) {
        if provenance.isFileEmpty, !old.provenance.isFileEmpty { throw EmptiedConfiguration() }
    }

    /// How far a running service can change from `old` to this configuration.
    package func changes(from old: ServiceConfiguration) -> Reload {
        var reload = Reload(configuration: old)
        reload.configuration.provenance.file = provenance.file
        reload.configuration.provenance.isFileEmpty = provenance.isFileEmpty
        for key in ConfigurationKey.all {
            if case .applied(let apply) = key.reload { apply(self, &reload) }
        }
        for key in ConfigurationKey.all {
            let isChanged =
                switch key.reload {
                case .applied, .appliedWithAnotherKey: false
                case .restart: !key.codec.isEqual(self, old)
                case .restartIf(let isChanged): isChanged(self, old)
                }
            if isChanged {
                reload.refused.append(
                    "\(key.name) has a new value, which needs a restart: the old value stays in effect")
            }
        }
        return reload
    }
}

extension ReloadRule {
    /// Applies the policies of levels, groups, and nodes, if the running detector supports them and its levels stay.
    static let policies = ReloadRule.applied { new, reload in
        let old = reload.configuration
        let names = (old: old.levels.map(\.name), new: new.levels.map(\.name))
        guard names.old == names.new else {
            let kept = names.old.map(\.escapingControls).joined(separator: ", ")
            reload.refused.append(
                "levels have new names or a new order, which needs a restart: "
                    + "\(kept) and their old policies stay in effect"
            )
            return
        }
        guard !new.policies.allPolicies.contains(where: { old.model.refusal(of: $0) != nil }) else {
            // The policies are valid for the newly configured detector, not for the running one.
            reload.refused.append(
                "the running detector does not support the new policies: the old ones stay in effect until a restart")
            return
        }
        guard new.policies != old.policies else { return }
        reload.configuration.policies = new.policies
        reload.applied.append("policies of levels, groups, or nodes changed")
    }
}
