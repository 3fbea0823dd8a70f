import ArgumentParser
import PhiAccrual
import PhiComparison
import PhiNetworkProfiles
import PhiPlainText

/// The value of `--profile`: a built-in profile, or a file from `phi fit`.
enum ProfileOption: Hashable, Sendable {
    case builtIn(String)
    case file(String)
    case none

    /// A value with a dot or a slash is a file path. Built-in names contain neither.
    init(parsing text: String) throws {
        if text.contains(where: { $0 == "." || $0 == "/" }) {
            self = .file(text)
        } else if text.asSwitch == false {
            self = .none
        } else if NetworkProfile.builtInNames.contains(text.lowercased()) {
            self = .builtIn(text.lowercased())
        } else {
            throw ValidationError(
                "unknown profile \"\(text)\": expected one of \(Self.names), none, or the path of a file from 'phi fit', "
                    + "such as ./depot.json")
        }
    }

    static var names: String { NetworkProfile.builtInNames.joined(separator: ", ") }
    static var help: ArgumentHelp {
        "Network profile for nodes with few heartbeats: \(names), a file from 'phi fit', or 'none' (default any); only for 'adaptive'."
    }

    /// Bytes. A profile with many traces has some kilobytes.
    private static let maxFileSize = 1 << 20

    /// - Returns: Nil for 'none'.
    func load() throws -> NetworkProfile? {
        switch self {
        case .builtIn(let name):
            guard let profile = try NetworkProfile.builtIn(name) else { preconditionFailure("\(name) was listed") }
            return profile
        case .none: return nil
        case .file(let path):
            let json = String(fileBytes: try InputFile.contents(ofFile: path, upTo: Self.maxFileSize)).utf8
            do { return try NetworkProfile(json: json) } catch { throw UnusableProfile(path: path, reason: error) }
        }
    }

    /// - Throws: If the detector cannot use this profile.
    func validate(for detector: DetectorSpec) throws {
        guard self == .none || detector.isAdaptive else {
            throw ValidationError("--profile needs the detector 'adaptive': '\(detector)' does not use profiles")
        }
    }

    private struct UnusableProfile: Error, CustomStringConvertible {
        var path: String
        var reason: InvalidNetworkProfile
        var description: String { "\(path): \(reason)" }
    }
}
