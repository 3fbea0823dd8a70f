/// Which detector to use, with its parameters, as the user writes it: `adaptive`, `normal,window=500`, `akka`.
///
/// `DetectorRegistry` lists what there is to choose from.
package struct DetectorSpec: Sendable {
    package let parameters: any DetectorParameters

    package init(_ parameters: any DetectorParameters) { self.parameters = parameters }

    package static func adaptive(_ parameters: AdaptiveModel.Parameters = .init()) -> DetectorSpec {
        DetectorSpec(parameters)
    }

    /// Reads the notation used in options and files: a name of the registry, then parameters.
    package init(parsing text: String) throws(InvalidDetectorSpec) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmedSetting)
        let pairs = parts.dropFirst().map { part in
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
                \.trimmedSetting)
            return (name: pair.first ?? "", value: pair.count == 2 ? pair[1] : "")
        }
        let name = parts.first ?? ""
        guard let preset = DetectorRegistry.spec(named: name) else {
            throw InvalidDetectorSpec(
                text: text, reason: "unknown detector '\(name)'",
                known: Self.names.joined(separator: ", "))
        }
        guard pairs.isEmpty || preset.hasParameters else {
            throw InvalidDetectorSpec(text: text, reason: "\(name) has no parameters", known: name)
        }
        self = try preset.parameters.spec(changedBy: pairs)
    }

    /// Every name that `init(parsing:)` reads.
    package static var names: [String] { DetectorRegistry.all.flatMap(\.names) }

    package var isAdaptive: Bool { parameters is AdaptiveModel.Parameters }
    private var hasParameters: Bool { !type(of: parameters).parameterNames.isEmpty }
    /// Whether a policy decides when to suspect; if not, the parameters do.
    package var usesPolicy: Bool { parameters.usesPolicy }
    /// The φ threshold that the parameters state; nil leaves it to the policy.
    package var nativeThreshold: Double? { parameters.nativeThreshold }
    /// The same detector with another φ threshold: Akka's detector uses it to decide which gaps to learn.
    package func with(threshold phi: Double) -> DetectorSpec { parameters.spec(withThreshold: phi) }

    /// Why this detector cannot follow a policy; nil if it can.
    package func refusal(of policy: Policy) -> String? { parameters.refusal(of: policy) }
    /// The version of the model's stored state, such as `adaptive/2`.
    var stateVersion: String { parameters.stateVersion }
}

extension DetectorParameters {
    fileprivate var usesPolicy: Bool { Model.usesPolicy }
    fileprivate var stateVersion: String { Model.stateVersion }
    fileprivate func refusal(of policy: Policy) -> String? { Model.refusal(of: policy) }

    fileprivate func spec(changedBy pairs: [(name: String, value: String)]) throws(InvalidDetectorSpec) -> DetectorSpec
    {
        DetectorSpec(try Self(parsing: pairs, onto: self))
    }
    fileprivate func spec(withThreshold phi: Double) -> DetectorSpec {
        var parameters = self
        parameters.nativeThreshold = phi
        return DetectorSpec(parameters)
    }
}

extension DetectorSpec: Hashable, CustomStringConvertible {
    package static func == (one: DetectorSpec, other: DetectorSpec) -> Bool {
        AnyHashable(one.parameters) == AnyHashable(other.parameters)
    }
    package func hash(into hasher: inout Hasher) { parameters.hash(into: &hasher) }

    /// The notation that `init(parsing:)` reads, with all parameters except a profile.
    package var description: String { parameters.description }
}

/// An invalid detector, with the reason and the known ones.
package struct InvalidDetectorSpec: Error, Hashable, Sendable, CustomStringConvertible {
    package let text: String
    package let reason: String
    package let known: String
    package var description: String {
        "invalid detector \"\(text.escapingControls)\": \(reason.escapingControls); expected: \(known)"
    }
}
