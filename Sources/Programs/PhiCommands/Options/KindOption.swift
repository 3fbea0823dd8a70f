import ArgumentParser
import PhiCommandSupport
import PhiEvents

/// The option of all commands that select events by their kind.
struct KindOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Only events of these kinds, separated by commas: transition, notice, hold, tune, incident (repeatable).",
            valueName: "kinds"),
        transform: Parsing.kinds)
    var kind: [[EventMessage.Kind]] = []

    /// Empty if the option is not given.
    var selected: Set<EventMessage.Kind> { Set(kind.joined()) }
}
