import ArgumentParser
import CommandSupport
import HeartbeatProtocol
import NodeCommands

package struct Phi: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "phi",
        abstract: "Adaptive phi-accrual failure detection over ZeroMQ.",
        discussion: """
            Nodes publish heartbeats ('phi beat'). A detector learns how they arrive and suspects silent nodes \
            ('phi detect'). Subscribers receive its events ('phi watch').

            Try it: phi demo
            """,
        version: ProgramVersion.current,
        subcommands: [
            DetectCommand.self, GossipCommand.self, RelayCommand.self, BeatCommand.self, SwarmCommand.self,
            WatchCommand.self, LeadCommand.self,
            ProbeCommand.self,
            StatusCommand.self, TopCommand.self, ExplainCommand.self, HistoryCommand.self,
            TuneCommand.self, PlanCommand.self, KeygenCommand.self, KeyCommand.self,
            PauseCommand.self, ResumeCommand.self, ForgetCommand.self, RecordCommand.self, ReplayCommand.self,
            CompareCommand.self, SimulateCommand.self, SimulateGossipCommand.self, FitCommand.self, DemoCommand.self,
            SuperviseCommand.self, GuardGroupCommand.self,
        ])

    package init() {}
}
