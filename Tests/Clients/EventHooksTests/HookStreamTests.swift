import PhiChildProcesses
import PhiEventHooks
import PhiTestSupport
import Synchronization
import Testing

@Suite struct `The streams of a command` {
    private let input = [UInt8](repeating: UInt8(ascii: "x"), count: 300_000)

    @Test func `carry more than a pipe holds, without a file`() throws {
        let pieces = Mailbox<[UInt8]>()
        let output = try CommandOutput { pieces.put($0) }
        let command = HookPlan.shell("[ -p /dev/stdin ] && cat && echo end >&2", timeLimit: testTimeout, output: output)
        #expect(command(input, [:]) == .exited(0))
        #expect(Array(pieces.all.joined()) == input + Array("end\n".utf8))
    }

    @Test func `need not be read`() {
        #expect(HookPlan.shell("exit 3", timeLimit: testTimeout)(input, [:]) == .exited(3))
    }
}
