import Foundation
import PhiAccrual
import Testing

@Suite struct `The registry of detectors` {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../../..")

    /// The texts of all files of a folder with this extension.
    private static func texts(in folder: String, ofType type: String) throws -> [String] {
        let folder = root.appending(path: folder)
        let files = try #require(FileManager.default.enumerator(at: folder, includingPropertiesForKeys: nil))
        return try files.compactMap { $0 as? URL }.filter { $0.pathExtension == type }
            .map { try String(contentsOf: $0, encoding: .utf8) }
    }
    private static func nameOfModel<Parameters: DetectorParameters>(_: Parameters) -> String {
        "\(Parameters.Model.self)"
    }

    @Test func `lists each model exactly once`() throws {
        let declarations = try Self.texts(in: "Sources/Core/PhiAccrual", ofType: "swift").flatMap { text in
            text.matches(of: /package struct (\w+): (?:ArrivalModel|BaselineModel|TunableBaseline)/).map {
                String($0.output.1)
            }
        }
        #expect(declarations.count == 12)
        #expect(DetectorRegistry.all.map { Self.nameOfModel($0.spec.parameters) }.sorted() == declarations.sorted())
    }
    @Test func `gives each model and preset a unique name`() {
        #expect(
            DetectorSpec.names == [
                "adaptive", "normal", "fixed", "logistic", "akka", "pekko", "hazelcast", "exponential", "cassandra",
                "chitchat", "chen", "bertier", "two-window", "empirical", "longest", "peaks", "self-tuning",
            ])
        #expect(Set(DetectorSpec.names).count == DetectorSpec.names.count)
        for entry in DetectorRegistry.all { #expect(entry.spec.description.split(separator: ",")[0] == entry.name) }
    }

    @Test func `gives each compared baseline a place and a sweep of distinct values`() throws {
        #expect(DetectorRegistry.compared.map(\.place) == Array(0..<DetectorRegistry.compared.count))
        #expect(DetectorRegistry.all.filter { $0.place == nil }.map(\.name) == ["adaptive", "self-tuning"])
        for entry in DetectorRegistry.compared {
            let sweep = try #require(entry.sweep(interval: 1e8))
            let count = ["longest", "peaks"].contains(entry.name) ? 30 : 60
            #expect(sweep.values.count == count && Set(sweep.values.map(\.label)).count == count, "\(entry.name)")
        }
        #expect(DetectorRegistry.adaptive.sweep(interval: 1e8)?.values.count == DetectorRegistry.prices.count)
        #expect(DetectorRegistry.baselines.last?.sweep(interval: 1e8) == nil)
    }
    @Test func `sweeps only parameters that may be written`() throws {
        for interval in [1, 1e8, 1e30] {
            for entry in DetectorRegistry.compared {
                let sweep = try #require(entry.sweep(interval: interval))
                for spec in sweep.values.map(\.spec) { #expect(try DetectorSpec(parsing: spec.description) == spec) }
            }
        }
    }
    @Test func `knows the parameters under which policies are compared`() {
        #expect(DetectorRegistry.comparedParameters(interval: 1e8) == NormalModel.Parameters(floor: 0))
        #expect(
            DetectorRegistry.comparedParameters(ExponentialModel.Parameters.self, interval: 1e8).initialInterval
                == .milliseconds(100))
    }

    @Test func `agrees with the documentation`() throws {
        let page = try String(contentsOf: Self.root.appending(path: "docs/reference/detectors.md"), encoding: .utf8)
        for preset in DetectorRegistry.baselines.flatMap(\.presets) {
            let names = preset.names.map { "`\($0)`" }.joined(separator: ", ")
            let row = "| \(names) | `\(preset.spec)` |"
            #expect(page.contains(row), "docs/reference/detectors.md needs this row: \(row)")
        }
        let quality = try String(contentsOf: Self.root.appending(path: "docs/internals/evaluation.md"), encoding: .utf8)
        let names = quality.matches(of: /\| `([a-z-]+)` \| \d/).map { String($0.output.1) }
        #expect(names == DetectorRegistry.compared.map(\.name))
    }
}
