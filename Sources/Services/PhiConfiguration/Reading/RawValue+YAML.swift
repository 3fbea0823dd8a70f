import PhiAccrual
import PhiPlainText

extension RawValue {
    /// Parses one YAML document without anchors and aliases.
    ///
    /// - Parameter location: Maps a line number, from 1, to its location.
    /// - Throws: The problem that prevents parsing.
    init(yaml text: String, at location: @escaping (Int) -> SourceLocation) throws(UnreadableYAML) {
        try self.init(utf8: Array(text.utf8), at: location)
    }

    /// Parses the one document of a file.
    init(file contents: [UInt8], named name: String) throws(UnreadableYAML) {
        try self.init(utf8: TextDecoder.text(of: contents)) { .line($0, of: name) }
    }

    private init(utf8: [UInt8], at location: @escaping (Int) -> SourceLocation) throws(UnreadableYAML) {
        let documents = try YAMLReader.documents(in: utf8, as: .configuration, at: location).filter { !$0.isNothing }
        guard documents.count < 2 else {
            throw UnreadableYAML(documents[1].location, "a second YAML document begins here: remove the '---' above it")
        }
        self = documents.first ?? RawValue(content: .nothing, location: location(1))
    }

    /// Parses the value of an environment variable as YAML. A single value needs no quotes, even if it begins with a character of
    /// YAML, as `[::1]:7780` and `*:7780` do.
    init(variable name: String, _ text: String) throws(UnreadableYAML) {
        do { try self.init(yaml: text) { _ in .variable(name) } } catch {
            let text = text.trimmedSetting
            let isStructure = text.contains(/^[\[{"'&!]|:\s|\n/) && !text.contains(/^\[[0-9A-Fa-f:.]+\]:\S+$/)
            guard !isStructure else { throw error }
            self.init(content: .text(text), location: .variable(name))
        }
    }
}

/// Text that is not YAML, or uses features that are not supported.
struct UnreadableYAML: Error {
    let problem: ConfigurationProblem

    init(_ location: SourceLocation, _ sentence: String) { problem = ConfigurationProblem(location, sentence) }
}
