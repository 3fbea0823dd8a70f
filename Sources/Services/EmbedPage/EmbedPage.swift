import Foundation
import PackagePlugin

/// Turns the files in a target's folder `Page` into string literals. SwiftPM's `embedInCode` makes arrays of bytes, which take minutes to compile.
@main
struct EmbedPage: BuildToolPlugin {
    private static let script = ##"""
        set -e
        exec >"$0"
        echo "let pageChecksum = \"$(cat "$@" | cksum | cut -d ' ' -f 1)\""
        echo 'let pageSources: [String: String] = ['
        for file; do
            printf '"%s": #"""\n' "$(basename "$file")"
            cat "$file"
            printf '\n"""#,\n'
        done
        echo ']'
        """##

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let files = try FileManager.default.contentsOfDirectory(
            at: target.directoryURL.appending(path: "Page"), includingPropertiesForKeys: nil, options: .skipsHiddenFiles
        ).sorted { $0.path < $1.path }
        let output = context.pluginWorkDirectoryURL.appending(path: "PageSources.swift")
        return [
            .buildCommand(
                displayName: "Embedding the live page", executable: URL(filePath: "/bin/sh"),
                arguments: ["-c", Self.script, output.path] + files.map(\.path), inputFiles: files,
                outputFiles: [output])
        ]
    }
}
