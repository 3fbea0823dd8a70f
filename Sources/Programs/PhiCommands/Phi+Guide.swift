import ArgumentParser
import PhiCommandSupport

extension Phi: CommandGuide {
    package static let overview = """
        Phi tells you when a process, a server, or a cron job has died. It fits a
        distribution to each node's heartbeats, and suspects the node when φ reaches its
        threshold. To see that, run 'phi demo'.

        USAGE: phi <subcommand>

        DAILY USE:
          status      Show whether all is well, and which nodes need attention.
          top         Show the nodes on one live screen, the worst first.
          watch       Print events as they happen, or run a command for each.
          explain     Show why a node is trusted or suspected.
          tune        Show or change thresholds and timeouts.
          pause       Silence nodes for maintenance.
          resume      End a pause early.
          forget      Remove nodes that will not come back.
          incidents   Show the open alerts, and the last ones.
          history     Show past events, and availability.
          replay      Try a threshold on a trace or a recording.

        SETTING UP:
          detect      Run the detector, which also sends the alerts.
          beat        Send the heartbeats of a program, or the runs of a cron job.
          probe       Check a server by HTTP, TCP, gRPC, or a program.
          invite      Let other machines connect.
          join        Connect this machine with an invitation.

        MORE COMMANDS:
          Operate:    backup, restore, keygen, key, relay, gossip, lead
          Evaluate:   demo, record, compare, plan, fit, simulate, swarm

        See 'phi help <subcommand>' for details, and 'phi --version' for the version.
        'phi --generate-completion-script bash' prints completions, also for zsh or fish.
        """

    /// For each of our commands, the words with which kubectl, systemctl, Consul, Serf, and similar tools do the same.
    static let foreignWords: KeyValuePairs<String, String> = [
        "status --all": "list ls ps get nodes node members catalog services groups jobs list-units list-timers",
        "status": "info health is-active is-failed cluster-info operator doctor reachability",
        "top": "dashboard ui web stats metrics rtt",
        "explain NODE": "describe show inspect why debug",
        "watch": "events event monitor tail follow subscribe sub stream wait",
        "watch --exec COMMAND": "exec hook hooks handler",
        "history": "log logs journal query audit",
        "history --availability": "uptime availability report sla",
        "incidents": "alerts outages problems",
        "pause NODE --for 1h":
            "silence mute snooze cordon drain maint maintenance downtime disable mask suspend stop ack",
        "resume NODE": "unpause unsilence unmute uncordon enable unmask continue",
        "forget NODE":
            "remove rm delete del deregister unregister leave force-leave prune purge evict kill reset-failed",
        "tune": "set set-property edit patch threshold thresholds timeout timeouts policy policies",
        "tune --unset": "unset undo reset revert untune",
        "detect": "start run serve server agent daemon up init",
        "detect --check-config": "config configure validate configtest check cat",
        "help detect":
            "reload daemon-reload restart apply alert notify notifications webhook slack email receiver receivers",
        "detect --test-notify": "test",
        "beat": "add create register heartbeat send publish label tags",
        "beat --once": "ping cron job",
        "invite": "token acl auth",
        "join": "connect login",
        "keygen": "keys keyring tls",
        "lead": "lock leader elect",
        "backup": "snapshot save dump",
        "record": "capture trace export",
        "replay": "play import analyze analyse",
        "--version": "version",
        "--generate-completion-script bash": "completion completions",
    ]

    package static func advice(onOption option: String) -> String? {
        switch option {
        case "--dry-run": "to try a setting without applying it, use 'phi tune --what-if'"
        case "--threshold", "--phi": "to set a threshold, use 'phi tune --threshold 4', or the policy threshold=4"
        case "--webhook", "--slack", "--pagerduty", "--email", "--notify":
            "receivers of alerts belong in the file of 'phi detect --config', as in 'notify: [{webhook: URL}]'"
        default: nil
        }
    }

    package static func command(meantBy word: String) -> String? {
        foreignWords.first { $0.value.split(separator: " ").contains(word.lowercased()[...]) }?.key
    }
}
