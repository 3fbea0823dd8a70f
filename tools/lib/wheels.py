"""Builds the wheel of the Python package, and from it one that also has the program phi, its libraries, and their licences.

pip installs the program itself as PREFIX/bin/phi, and it finds its libraries in PREFIX/libexec/phi-detector. 'auditwheel repair' would
put a Python script in its place. That script takes time to start, loses signals as process 1 meanwhile, and leaves ignored signals and
a changed locale to every program that phi starts.
"""
import base64
import hashlib
import platform
import re
import shutil
import subprocess
import sys
import zipfile
import zoneinfo
from collections.abc import Mapping
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PYTHON = ROOT / ".venv/bin/python"
LIBRARIES = "libexec/phi-detector"
# Where the program looks for time zones if the system has none.
ZONES = "share/phi-detector/zoneinfo"
# Those that the program needs, of the libraries that every manylinux system has (PEP 600).
OF_EVERY_SYSTEM = re.compile(r"(ld-linux.*|lib(c|m|dl|pthread|rt|resolv|gcc_s|stdc\+\+|z))\.so")


def output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def build_pure(destination: Path, folder: Path) -> Path:
    """From a copy, since a backend may leave files beside the sources."""
    sources = shutil.copytree(ROOT / "Sources/Clients/Python", folder / "python", ignore=shutil.ignore_patterns("__pycache__"))
    output(PYTHON, "-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--no-deps", "--no-build-isolation",
           "--no-index", "--wheel-dir", folder / "pure", sources)
    [wheel] = (folder / "pure").iterdir()
    return Path(shutil.copy(wheel, destination))


def bundled_libraries(program: Path) -> dict[str, Path]:
    """Each by the name under which it is loaded."""
    listing = output("ldd", program)
    if missing := re.search(r"(\S+) => not found", listing):
        sys.exit(f"tools/package: {program} needs {missing[1]}, which is not installed")
    return {name: Path(path).resolve() for name, path in re.findall(r"(\S+) => (/.*) \(0x", listing) if not OF_EVERY_SYSTEM.match(name)}


def debian_packages(libraries: Mapping[str, Path]) -> dict[str, str]:
    """The package of each library. dpkg may know a file in /usr/lib by its path in /lib."""
    found = subprocess.run(["dpkg-query", "--search", *(f"*/{file.name}" for file in libraries.values())], capture_output=True, text=True, check=False)
    owners = {Path(path).resolve(): package for package, path in re.findall(r"^(\S+): (/.*)", found.stdout, re.MULTILINE)}
    if unknown := [file for file in libraries.values() if file not in owners]:
        sys.exit(f"tools/package: {unknown[0]} is in no Debian package, so its licence is unknown")
    return {name: owners[file] for name, file in libraries.items()}


def library_licences(libraries: Mapping[str, Path]) -> dict[str, bytes]:
    """The copyright file of each library's package, the licences to which these refer, and where the sources are."""
    texts, rows = {}, []
    for name, package in sorted(debian_packages(libraries).items()):
        binary, source = output("dpkg-query", "--show", "--showformat=${Package} ${source:Package}=${source:Version}", package).split()
        rows.append(f"{name:28}{binary + '.txt':28}{source}\n")
        copyright_file = Path(f"/usr/share/doc/{binary}/copyright")
        if not copyright_file.exists():
            sys.exit(f"tools/package: {copyright_file} is missing, and the wheel needs it: install {binary} with its documentation")
        texts[f"{binary}.txt"] = copyright_file.read_bytes()
    for common in sorted(Path("/usr/share/common-licenses").iterdir()):
        if any(f"common-licenses/{common.name}".encode() in text for text in texts.values()):
            texts[f"common-licenses/{common.name}"] = common.read_bytes()
    head = (f"The libraries in {LIBRARIES} are unchanged files of {platform.freedesktop_os_release()['PRETTY_NAME']}. You may replace them.\n"
            "There, 'apt-get source' with the last column fetches the source code of each.\n\n")
    return {"README.txt": "".join([head, *rows]).encode(), **texts}


def time_zones() -> dict[str, bytes]:
    """The files of this machine's time zone database, which is in the public domain."""
    database = Path("/usr/share/zoneinfo")
    names = sorted(name for name in zoneinfo.available_timezones() if name != "localtime" and (database / name).is_file())
    return {f"{ZONES}/{name}": (database / name).read_bytes() for name in names}


def write(wheel: Path, files: Mapping[str, bytes], is_compressed: bool) -> None:
    """Adds the list of all files. The same files give the same bytes."""
    def row(path: str) -> str:
        digest = base64.urlsafe_b64encode(hashlib.sha256(files[path]).digest()).rstrip(b"=").decode()
        return f"{path},sha256={digest},{len(files[path])}\n"

    record = "{}-{}.dist-info/RECORD".format(*wheel.name.split("-"))
    paths = sorted(set(files) - {record}, key=lambda path: (".dist-info/" in path, path))
    contents = {path: files[path] for path in paths} | {record: "".join([*map(row, paths), f"{record},,\n"]).encode()}
    with zipfile.ZipFile(wheel, "w") as archive:
        for path, data in contents.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (0o100755 if data.startswith(b"\x7fELF") else 0o100644) << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED if is_compressed else zipfile.ZIP_STORED)


def platform_tag(*files: Path) -> str:
    """The oldest systems that have all versions of symbols that these files need (PEP 600)."""
    needed = output("objdump", "--private-headers", *files)

    def newest(prefix: str) -> int:
        return max(map(int, re.findall(rf" {re.escape(prefix)}(\d+)", needed)), default=0)

    # Systems with glibc 2.34 have the libstdc++ of GCC 11, and those with 2.35 that of GCC 12. A later one is certain only on systems as new as this one.
    for_libstdcxx = {29: 34, 30: 35}.get(max(29, newest("GLIBCXX_3.4.")), int(platform.libc_ver()[1].split(".")[1]))
    return f"manylinux_2_{max(newest('GLIBC_2.'), for_libstdcxx)}_{platform.machine()}"


def build_with_program(pure: Path, program: Path, licences: str, toolchain: Path, folder: Path, is_compressed: bool) -> Path:
    """Writes it beside the pure wheel. `licences` are those of what is linked into the program, and of the toolchain's libraries."""
    name, version = pure.name.split("-")[:2]
    if version != (own_version := output(program, "--version").strip()):
        sys.exit(f"tools/package: the Python package has the version {version}, but {program} has {own_version}")
    libraries, copy = bundled_libraries(program), folder / program.name
    output("strip", "-o", copy, program)
    # Unlike a RUNPATH, an RPATH also applies to the libraries of libraries, and LD_LIBRARY_PATH does not override it.
    output("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/../{LIBRARIES}", copy)
    bundled = {f"{LIBRARIES}/{library}": file.read_bytes() for library, file in libraries.items()}
    tag = f"py3-none-{platform_tag(copy, *libraries.values())}"

    # The toolchain may be /usr, which has Debian's libraries too.
    of_swift = (toolchain / "lib/swift").resolve()
    of_debian = {library: file for library, file in libraries.items() if not file.is_relative_to(of_swift)}
    texts = {"program.txt": licences.encode()} | {f"libraries/{path}": text for path, text in library_licences(of_debian).items()}
    data, information = f"{name}-{version}.data", f"{name}-{version}.dist-info"
    with zipfile.ZipFile(pure) as archive:
        files = {path: archive.read(path) for path in archive.namelist() if not path.endswith("/")}
    files[f"{data}/scripts/phi"] = copy.read_bytes()
    files |= {f"{data}/data/{path}": content for path, content in (bundled | time_zones()).items()}
    files |= {f"{information}/licenses/{path}": text for path, text in texts.items()}
    files[f"{information}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: tools/package\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    # The expression of the pure wheel would claim that everything here has Phi's licence.
    head, _, description = files[f"{information}/METADATA"].decode().partition("\n\n")
    fields = [line for line in head.splitlines() if not line.startswith("License-Expression:")] + [f"License-File: {path}" for path in texts]
    files[f"{information}/METADATA"] = "\n".join([*fields, "", description]).encode()
    wheel = pure.with_name(f"{name}-{version}-{tag}.whl")
    write(wheel, files, is_compressed)
    return wheel
