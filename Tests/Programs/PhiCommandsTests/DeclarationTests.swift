import Testing

@testable import ArgumentParser
@testable import PhiCommands

private protocol AnyOptionGroup {
    var options: any ParsableArguments.Type { get }
}

extension OptionGroup: AnyOptionGroup {
    fileprivate var options: any ParsableArguments.Type { Value.self }
}

/// ArgumentParser finds such mistakes as two options with one name. The builds of `tools/test` and of releases leave
/// that check out of the program.
@Suite struct `The declarations of options` {
    @Test func `pass the parser's own check`() throws {
        try check(Phi.self)
    }

    @Test func `fail that check if a name is taken twice`() {
        struct Faulty: ParsableArguments {
            @Flag(name: .customLong("json")) var first = false
            @Flag(name: .customLong("json")) var second = false
        }
        #expect(throws: ParsableArgumentsValidationError.self) { try check(Faulty.self) }
    }

    private func check(_ declaration: any ParsableArguments.Type) throws {
        try declaration._validate(parent: nil)
        for case let group as any AnyOptionGroup in Mirror(reflecting: declaration.init()).children.map(\.value) {
            try check(group.options)
        }
        for command in (declaration as? any ParsableCommand.Type)?.configuration.subcommands ?? [] {
            try check(command)
        }
    }
}
