import ArgumentParser
import PhiCommandSupport
import PhiEvents
import PhiNodeCommands

package struct Phi: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "phi",
        abstract: "Adaptive phi-accrual failure detection over ZeroMQ.",
        discussion: """
            Nodes publish heartbeats ('phi beat'). A detector learns how they arrive and suspects silent nodes \
            ('phi detect'). Subscribers receive its events ('phi watch'). The detector also watches cron jobs, and sends \
            alerts to the receivers in its configuration.

            Try it: phi demo
            """,
        version: ProgramVersion.current,
        groupedSubcommands: [
            CommandGroup(name: "Getting started", subcommands: [DemoCommand.self]),
            CommandGroup(
                name: "Node",
                subcommands: [
                    BeatCommand.self, ProbeCommand.self, SwarmCommand.self,
                    // Hidden. Outside a group, they would cost the help its last line, which names 'phi help'.
                    SuperviseCommand.self, GuardGroupCommand.self, GuardJobCommand.self,
                ]),
            CommandGroup(name: "Detector", subcommands: [DetectCommand.self, GossipCommand.self, RelayCommand.self]),
            CommandGroup(
                name: "Monitoring",
                subcommands: [
                    StatusCommand.self, TopCommand.self, WatchCommand.self, LeadCommand.self, ExplainCommand.self,
                    IncidentsCommand.self, HistoryCommand.self,
                ]),
            CommandGroup(
                name: "Maintenance",
                subcommands: [
                    PauseCommand.self, ResumeCommand.self, TuneCommand.self, ForgetCommand.self, BackupCommand.self,
                    RestoreCommand.self,
                ]),
            CommandGroup(
                name: "Security",
                subcommands: [InviteCommand.self, JoinCommand.self, KeygenCommand.self, KeyCommand.self]),
            CommandGroup(
                name: "Evaluation",
                subcommands: [
                    RecordCommand.self, ReplayCommand.self, CompareCommand.self, SimulateCommand.self,
                    SimulateGossipCommand.self, PlanCommand.self, FitCommand.self,
                ]),
        ])

    package init() {}
}
