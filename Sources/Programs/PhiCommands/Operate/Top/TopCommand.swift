import ArgumentParser
import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEventLoop
import PhiPlatform
import PhiRequests
import PhiWatching

struct TopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show the nodes of a running detector on one screen, the worst first.",
        discussion: """
            The screen needs 80 columns and 12 rows. Press ? for help, and q to quit. In a pipe, the command prints one \
            table as plain text.

            Examples:
            phi top
            phi top --once --sort jitter --group edge
            """)

    @Option(help: "What to sort the nodes by.")
    var sort = OverviewRequest.Order.worst
    @OptionGroup var nodes: NodeOptions
    @Flag(help: "Print the first 200 nodes once, and exit.")
    var once = false
    @OptionGroup var times: TimeOptions
    @OptionGroup var options: RequestOptions

    func validate() throws { _ = try request }

    private var request: OverviewRequest {
        get throws {
            OverviewRequest(order: sort, nodes: try nodes.selection, limit: OverviewRequest.maxLimit)
        }
    }

    func run() async throws {
        try options.warnIfNothingMatches(nodes.selection)
        guard Terminal.isInteractive, !once, !options.json else {
            return try options.answer(.overview(request)) { (overview: OverviewAnswer) in
                let table = TopTable(overview, width: nil, text: TerminalText(hasUnicode: Terminal.hasUnicode))
                let facts = ([overview.summary] + overview.warnings).map(table.text.plain)
                return TopHeadline(overview: overview, text: table.text).lines() + facts + [table.heading]
                    + overview.nodes.map(table.line)
            }
        }
        // Two, so that the screen goes on during a what-if.
        let reader = try DetectorClient(anyOf: options.endpoints)
        let actor = try DetectorClient(anyOf: options.endpoints)
        var state = TopState(request: try request)
        state.apply(try await refresh(state, with: reader))  // a wrong endpoint is an error, and no empty screen

        let (inputs, queue) = AsyncStream<TopState.Input>.makeStream()
        Terminal.takeOver()
        defer { Terminal.restore() }
        _ = try SocketThread(name: "phi-keys") {
            while let text = Terminal.nextInput() { for key in TerminalKey.all(in: text) { queue.yield(.key(key)) } }
            queue.finish()
        }
        Task {
            while (try? await Task.sleep(for: .milliseconds(100))) != nil { queue.yield(.tick(MonotonicClock.now)) }
        }
        var shown = ""
        for await input in inputs {
            switch state.apply(input) {
            case .quit: return
            case .refresh:
                Task { [state] in
                    do { queue.yield(try await refresh(state, with: reader)) } catch {
                        queue.yield(.failure("\(error)"))
                    }
                }
            case .send(let request):
                Task {
                    do { queue.yield(.answer(try await send(request, with: actor))) } catch {
                        queue.yield(.answer(["\(error)"]))
                    }
                }
            case nil: break
            }
            let screen = TopScreen(of: state, size: Terminal.size ?? (80, 24), times: times.text()).output
            // Also after a key: a screen that was suspended is empty.
            if case .tick = input, screen == shown { continue }
            shown = screen
            guard Console.write(TerminalSafety.text(screen), to: STDOUT_FILENO) == nil else { return }
        }
    }

    private func refresh(_ state: TopState, with client: DetectorClient) async throws -> TopState.Input {
        let overview: OverviewAnswer = try await client.request(
            .overview(state.request), within: options.timeout ?? .seconds(3))
        let hasEvents = (overview.epoch, overview.sequence) != (state.overview.epoch, state.overview.sequence)
        let query = EventQuery(.all, since: max(overview.sequence, 100) - 100, epoch: overview.epoch, limit: 100)
        let events = hasEvents ? try? await client.events(query) : nil
        guard case .node(let node) = state.view else { return .update(overview, events: events, explanation: nil) }
        return .update(overview, events: events, explanation: try? await client.explain(node))
    }

    /// - Returns: The answer in sentences.
    private func send(_ request: DetectorRequest, with client: DetectorClient) async throws -> [String] {
        switch request {
        case .pause:
            let answer: PauseAnswer = try await client.request(request)
            return ["\(answer.node) is paused until \(times.text().format(answer.until))."]
        case .resume:
            let answer: ResumeAnswer = try await client.request(request)
            return [answer.wasPaused ? "\(answer.node) is watched again." : "\(answer.node) was not paused."]
        default: return (try await client.request(request, within: .seconds(120)) as WhatIfAnswer).sentences
        }
    }
}

extension OverviewRequest.Order: ExpressibleByArgument {}
