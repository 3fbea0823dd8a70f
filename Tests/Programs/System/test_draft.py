"""tools/draft attaches each file of each build once, with one list of checksums, and only ever to a draft.
A build links only the versions of the Swift packages on which the tests ran, and lists them.

GitHub's real program gh talks to a stand-in for GitHub's API, through a Unix socket.
"""
import hashlib
import io
import json
import os
import shutil
import subprocess
import tarfile

import pytest
from packaged.github import serving
from programs import ROOT, need

CHANGELOG = "# Changes\n\n## 1.2.3\n\n- [A page](docs/a.md#b), [below](#old), [a site](https://example.org).\n\n## 1.2.2\n\n- Old.\n"


@pytest.fixture
def checkout(tmp_path):
    (tmp_path / "tools").mkdir()
    shutil.copy(ROOT / "tools/draft", tmp_path / "tools")
    (tmp_path / "CHANGELOG.md").write_text(CHANGELOG)
    return tmp_path


@pytest.fixture
def github(checkout):
    need("gh")
    with serving(checkout, str(checkout)) as server:
        yield server


def archive_of(content, has_file):
    stream, entry = io.BytesIO(), tarfile.TarInfo("library.dsc")
    entry.size = len(content)
    with tarfile.open(fileobj=stream, mode="w") as archive:
        if has_file:
            archive.addfile(entry, io.BytesIO(content))
    return stream.getvalue()


def build(folder, architecture, version="1.2.3", attempt=1, without="", has_sources=True):
    names = [f"phi_{version}_{architecture}.deb", f"phi_detector-{version}-py3-none-any.whl",
             f"phi_detector-{version}-{architecture}.whl", f"phi_detector-{version}-{architecture}-sources.tar",
             f"phi_{version}_{architecture}_dependencies.txt"]
    dist = folder / architecture
    dist.mkdir(exist_ok=True)
    lines = []
    for name in names:
        if not without or not name.endswith(without):
            content = f"{name} from attempt {attempt} on {architecture}".encode()
            (dist / name).write_bytes(archive_of(content, has_sources) if name.endswith(".tar") else content)
            lines.append(f"{hashlib.sha256((dist / name).read_bytes()).hexdigest()}  {name}\n")
    (dist / "SHA256SUMS").write_text("".join(lines))
    return dist


def attach(folder, *builds, tag="v1.2.3"):
    settings = {"PATH": os.environ["PATH"], "HOME": str(folder), "GH_CONFIG_DIR": str(folder), "GH_TOKEN": "token",
                "GH_REPO": "owner/phi", "GH_NO_UPDATE_NOTIFIER": "1"}
    return subprocess.run([folder / "tools/draft", "attach", tag, *builds], env=settings, cwd=folder, capture_output=True, text=True,
                          timeout=60, check=False)


def test_a_draft_has_all_files_and_their_checksums_also_after_a_second_run(github, tmp_path):
    for attempt in (1, 2):
        done = attach(tmp_path, *(build(tmp_path, architecture, attempt=attempt) for architecture in ("amd64", "arm64")))
        assert done.returncode == 0, done.stderr
        assert github.release["draft"] and github.release["tag_name"] == "v1.2.3"
        files = {name: content for name, content in github.assets.items() if name != "SHA256SUMS"}
        assert len(files) == 9 and all(f"attempt {attempt}".encode() in content for content in files.values())
        listed = github.assets["SHA256SUMS"].decode().splitlines()
        assert sorted(listed) == sorted(f"{hashlib.sha256(content).hexdigest()}  {name}" for name, content in files.items())
    assert github.release["body"] == (
        "- [A page](../../blob/v1.2.3/docs/a.md#b), [below](../../blob/v1.2.3/CHANGELOG.md#old), [a site](https://example.org).\n")


def test_a_published_release_stays_as_it_is(github, tmp_path):
    github.release = {"tag_name": "v1.2.3", "draft": False}
    done = attach(tmp_path, build(tmp_path, "amd64"))
    assert done.returncode == 1 and "is published" in done.stderr and not github.assets


@pytest.mark.parametrize("fault", ["begins with", "checksum", "version", "sources", "dependencies", "two builds", "SHA256SUMS"])
def test_a_wrong_build_makes_no_release(github, tmp_path, fault):
    missing = {"sources": ".tar", "dependencies": "_dependencies.txt"}.get(fault, "")
    dist = build(tmp_path, "amd64", version="1.2.30" if fault == "version" else "1.2.3", without=missing)
    if fault == "checksum":
        next(dist.glob("*.deb")).write_text("damaged")
    if fault == "SHA256SUMS":
        (dist / "SHA256SUMS").unlink()
    done = attach(tmp_path, *[dist] * (2 if fault == "two builds" else 1), tag="v1.2.4" if fault == "begins with" else "v1.2.3")
    assert done.returncode == 1 and fault in done.stderr.replace(str(tmp_path), "")
    assert not github.release


def test_an_empty_archive_of_sources_makes_no_release(github, tmp_path):
    done = attach(tmp_path, build(tmp_path, "amd64", has_sources=False))
    assert done.returncode == 1 and "lacks the sources" in done.stderr
    assert not github.release


def resolved(**versions):
    pins = [{"identity": name, "location": f"https://example.org/{name}", "state": {"version": version, "revision": f"commit-{version}"}}
            for name, version in versions.items()]
    return json.dumps({"pins": pins, "version": 3})


TESTED = resolved(nio="2.1.0", log="1.0.0")


def draft_build(checkout, tested=TESTED, before=TESTED, linked=TESTED):
    """Package.resolved is `before` when the build begins. A stand-in for tools/package changes it to `linked`."""
    need("dpkg")
    packages = build(checkout, "amd64", without="_dependencies.txt")
    (checkout / ".venv/bin").mkdir(parents=True)
    for name, line in [("tools/package", f"cp -r {packages} dist; cp linked Package.resolved"), (".venv/bin/python", "touch tried")]:
        (checkout / name).write_text(f"#!/bin/sh\n{line}\n")
        (checkout / name).chmod(0o755)
    for name, text in [("tested", tested), ("Package.resolved", before), ("linked", linked)]:
        if text is not None:
            (checkout / name).write_text(text)
    subprocess.run("git init -q && git -c user.name=A -c user.email=a@example.org commit -q --allow-empty -m Release", shell=True, cwd=checkout,
                   env={"PATH": os.environ["PATH"]}, check=True)
    return subprocess.run([checkout / "tools/draft", "build", "v1.2.3", "--tested", "tested"], cwd=checkout, capture_output=True, text=True,
                          timeout=60, check=False)


def test_a_draft_lists_the_versions_that_were_tested_and_linked(github, checkout):
    done = draft_build(checkout)
    assert done.returncode == 0 and (checkout / "tried").exists(), done.stderr
    assert attach(checkout, checkout / "dist").returncode == 0
    [name] = [name for name in github.assets if name.endswith("_dependencies.txt")]
    assert github.assets[name] == b"log 1.0.0 commit-1.0.0 https://example.org/log\nnio 2.1.0 commit-2.1.0 https://example.org/nio\n"
    assert f"{hashlib.sha256(github.assets[name]).hexdigest()}  {name}\n".encode() in github.assets["SHA256SUMS"]


@pytest.mark.parametrize("moment", ["before", "linked"])
@pytest.mark.parametrize("other", [resolved(nio="2.2.0", log="1.0.0"), resolved(log="1.0.0"), TESTED.replace("commit-2", "moved-2")],
                         ids=["newer", "absent", "moved tag"])
def test_a_build_with_versions_that_were_not_tested_fails(checkout, moment, other):
    done = draft_build(checkout, **{moment: other})
    assert done.returncode == 1 and "the tests ran on other versions of nio than" in done.stderr
    assert not list(checkout.glob("dist/*_dependencies.txt"))


@pytest.mark.parametrize("tested", [None, "", "[]", resolved(), '{"pins": [{"identity": "nio", "state": {"branch": "main"}}]}'])
def test_a_build_needs_the_tested_versions(checkout, tested):
    done = draft_build(checkout, tested=tested)
    assert done.returncode == 1 and done.stderr.startswith("tools/draft: ") and "tested" in done.stderr
    assert not (checkout / "dist").exists()


def test_the_release_notes_the_versions_and_then_does_all_that_ci_does():
    yaml = pytest.importorskip("yaml")
    ci = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text())["jobs"]["test"]
    release = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())["jobs"]["build"]
    assert release["container"] == ci["container"]
    assert [step for step in release["steps"] if step in ci["steps"]] == ci["steps"]
    noting, testing, building = [step["run"] for step in release["steps"] if "run" in step][-3:]
    copy = noting.partition("cp Package.resolved ")[2]
    assert copy and testing == ".ci/run" and building.endswith(f"--tested {copy}")
