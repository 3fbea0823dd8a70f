"""What tools/compat takes for a promise, and how it treats the list of intended breaks."""
import importlib.util
import random
import string
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

if not importlib.util.find_spec("zmq"):
    raise unittest.SkipTest("pyzmq is missing: run 'tools/setup --all-tests'")
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/lib"))
from compatibility import adding, breaks, commands
from compatibility.facts import CHECK, Finding
from compatibility.manual import Manual
from compatibility.release import BREAKS, Interfaces, Release
from harness import Failure

# Where a name can stand, with the text around it.
SHOWN = (
    ("README.md", "Use `{}` here."), ("docs/reference/page.md", "```sh\nrun {}\n```"), ("docs/how-to/page.md", "| `{}` | text |"),
    ("examples/go/main.go", "use({})"), ("Sources/Page/openapi.yaml", "  {}: text"), ("phi --help", "Write '{}' here."))
NOT_SHOWN = (
    ("docs/internals/page.md", "`{}`"), ("ARCHITECTURE.md", "`{}`"), ("CHANGELOG.md", "`{}`"), ("Sources/Main.swift", "{}"),
    ("README.md", "`{}x`"), ("README.md", "`x{}`"))


def in_scripts(fact):
    return lambda manual, name: manual.shown({fact(name): ""})


# For each kind of interface: the spelling of a name, and the promises that remain of a fact about that name.
KINDS = (
    ("{}", in_scripts(lambda name: ("phi status --json", f".nodes[].{name}"))),
    ("{}", in_scripts(lambda name: ("routes", f"GET /nodes?{name}=1"))),
    ("phi_{}", in_scripts(lambda name: ("metrics", f"labels of {name}_bucket"))),
    ("PHI_{}", in_scripts(lambda name: ("phi watch --exec", name))),
    ("--{}", in_scripts(lambda name: (f"phi status {name} --json", ".nodes"))),
    ("--{}", lambda manual, name: commands.documented({("phi status", name): "flag"}, manual)),
    ("phi {}", lambda manual, name: commands.documented({(name, "--json"): "flag"}, manual)),
    ("{}", lambda manual, name: manual.shown_declarations({("import PhiClient", f"Client.{name}(of:) async"): ""})),
    ("{}", lambda manual, name: manual.shown_declarations({("import phi_detector", f"{name}.__init__(key) by name"): ""})),
)


class InFolder(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / BREAKS).parent.mkdir(parents=True)


class Promises(InFolder):
    def test_a_name_is_a_promise_if_and_only_if_the_user_docs_show_it(self):
        chance = random.Random(1)
        pages = {"README.md": "`phi status --json --exec` has `nodes`.\n"}
        cases = []
        for spelling, promised in KINDS:
            for place in SHOWN + NOT_SHOWN:
                name = spelling.format("".join(chance.choices(string.ascii_lowercase, k=10)))
                page, text = place
                pages[page] = f"{pages.get(page, '')}{text.format(name)}\n"
                cases.append((name, place, promised))
        help_texts = {"phi --help": pages.pop("phi --help")}
        for page, text in pages.items():
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            (self.root / page).write_text(text)
        manual = Manual.of(self.root, help_texts)
        for name, place, promised in cases:
            with self.subTest(name=name, place=place):
                self.assertEqual(bool(promised(manual, name)), place in SHOWN)

    def test_an_english_word_shows_no_key(self):
        self.assertFalse(Manual({"README.md": "It comes early."}).shows("phi compare", ".early"))

    def test_a_list_may_abbreviate_its_variables(self):
        manual = Manual({"README.md": "`PHI_INCIDENT_TYPE`, `_ID`, and `_URL`"})
        self.assertTrue(manual.has("PHI_INCIDENT_URL"))
        self.assertFalse(manual.has("PHI_EVENT_URL"))

    def test_what_the_detectors_of_a_cluster_share_needs_no_page(self):
        self.assertTrue(Manual({}).shows("etcd detectors/one", ".version"))


class Breaks(InFolder):
    def read(self, text):
        (self.root / BREAKS).write_text(text)
        return breaks.read(self.root / BREAKS, ["commands", "web", "stored"])

    def test_exactly_the_unlisted_breaks_and_the_lines_without_a_break_fail(self):
        chance = random.Random(2)
        names = [f"--option-{number}" for number in range(12)]
        for _ in range(100):
            happen, listed, of_other_part = (set(chance.sample(names, chance.randint(0, 6))) for _ in range(3))
            lines = [f"commands | phi *: {name} | Leave it out.\n" for name in listed]
            lines += [f"web | phi *: {name} | Leave it out.\n" for name in of_other_part]
            findings = [Finding("1.0.0", "phi status", name, "is gone", "") for name in happen]
            failing = breaks.unexplained("1.0.0", "commands", findings, self.read("".join(lines)))
            self.assertEqual({finding.thing.split()[-1] for finding in failing}, happen ^ listed)

    def test_a_line_needs_a_step_and_a_part_about_interfaces(self):
        for line in ("commands | a: b", "commands | a: b | ", "comands | a: b | Step.", "stored | a: b | Step."):
            with self.subTest(line), self.assertRaises(Failure):
                self.read(line)

    def test_no_line_excuses_a_script_that_stops(self):
        stopped = Finding("1.0.0", CHECK, "the script web", "did not reach its end", "")
        self.assertEqual(list(breaks.unexplained("1.0.0", "web", [stopped], self.read("web | * | Step."))), [stopped])


class NextRelease(InFolder):
    def add(self, version, interfaces):
        """With stand-ins for the program and its scripts."""
        def observe(_, samples):
            samples.mkdir()
            return interfaces, []
        build = mock.Mock(version=version, debug_folder=self.root)
        stand_ins = {
            "Build": lambda *_: build, "fixtures": mock.Mock(), "observe_interfaces": observe,
            "observe_stored": lambda *_: {"stored": {("state", "version"): version}}}
        with mock.patch.multiple(adding, **stand_ins):
            adding.add(build, Release(version, self.root))

    def test_it_replaces_the_interfaces_and_their_breaks_and_keeps_the_stored_data(self):
        (self.root / BREAKS).touch()
        self.add("0.9.0", {"scenes/former": {("a", "b"): "c"}})
        (self.root / BREAKS).write_text("# The format.\nformer | a: b | Step.\n")
        self.add("0.10.0", {"commands": {("d", "e"): "f"}})
        interfaces = Interfaces("0.10.0", self.root)
        self.assertEqual(sorted(file.name for file in interfaces.folder.rglob("*.txt")), ["commands.txt", "seal.txt"])
        self.assertEqual((self.root / BREAKS).read_text(), "# The format.\n")
        releases = Release.all(self.root)
        self.assertEqual([release.promises("stored")["state", "version"] for release in releases], ["0.9.0", "0.10.0"])
        self.assertEqual([finding for sealed in (*releases, interfaces) for finding in sealed.changed_files()], [])
        with self.assertRaises(Failure):
            self.add("0.9.1", {})
