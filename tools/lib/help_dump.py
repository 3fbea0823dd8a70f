"""What a program says about its commands and options. The reference of commands and the man pages are made from it."""
import json
import subprocess


def describe(phi):
    """What the program says about itself."""
    done = subprocess.run([phi, "--experimental-dump-help"], stdout=subprocess.PIPE, check=True)
    return json.loads(done.stdout)


def notation(argument):
    """An argument as the user writes it: `<node>`, `--every <every>`, or `-o, --output <output>`."""
    if argument["kind"] == "positional":
        return f"<{argument['valueName']}>"
    names = sorted((("--" if name["kind"] == "long" else "-") + name["name"] for name in argument["names"]), key=len)
    return ", ".join(names) + (f" <{argument['valueName']}>" if argument["kind"] == "option" else "")


def usage(names, arguments):
    """The command with what it needs."""
    words, last = list(names), []
    for argument in arguments:
        word = notation(argument).split(", ")[-1] + (" ..." if argument["isRepeating"] else "")
        if argument.get("parsingStrategy") == "postTerminator":
            last.append(f"[-- {word}]")
        elif not argument["isOptional"]:
            words.append(word)
        elif argument["kind"] == "positional":
            words.append(f"[{word}]")
    return " ".join(words + ["[options]"] + last)


def man_page(names, command, version):
    """The page of a command, in the notation of man(7)."""
    def text(words):
        escaped = words.strip().replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
        return "\n.br\n".join(r"\&" + line for line in escaped.replace("docs/", "/usr/share/doc/phi/docs/").splitlines())

    name = "-".join(names)
    arguments = [argument for argument in command.get("arguments", []) if argument["shouldDisplay"]]
    lines = [f'.TH {name.upper()} 1 "" "Phi {version}"', ".nh", ".ad l", ".SH NAME", rf"{name} \- {text(command['abstract'])}", ".SH SYNOPSIS",
             text(usage(names + ["<command>"] * bool(subcommands(command)), arguments)), ".SH DESCRIPTION"]
    for paragraph in command.get("discussion", command["abstract"]).split("\n\n"):
        lines += [".PP", text(paragraph)]
    lines.append(".SH OPTIONS")
    for argument in arguments:
        default = argument.get("defaultValue") if "default" not in argument["abstract"] else None
        lines += [".TP", rf"\fB{text(notation(argument))}\fR", text(argument["abstract"] + (f" Default: {default}." if default else ""))]
    if subcommands(command):
        lines.append(".SH COMMANDS")
    for other in subcommands(command):
        lines += [".TP", f".BR {name}-{other['commandName']} (1)", text(other["abstract"])]
    return "\n".join(lines) + "\n"


def subcommands(command):
    return [other for other in command.get("subcommands", []) if other["shouldDisplay"] and other["commandName"] != "help"]
