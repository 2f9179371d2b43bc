"""Puts the libraries that the programs need beside them, with their licenses and versions."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

OLDEST_GLIBC = 34
# These must match the host's name service, PAM modules, munged and MPI. NVML is opened at run time.
OF_THE_HOST = re.compile(r"(ld-linux.*|lib(c|m|dl|rt|pthread|resolv|pam|munge|pmix))\.so\.\d+")
NOTICE = """This build contains the unmodified libraries below, from Debian 12. Each has its copyright file in this folder, and the
licenses that those refer to are in common-licenses/. `apt-get source SOURCE=VERSION` on Debian 12 fetches a library's source.
A shared library can be replaced in lib64/muster. To replace a static one, rebuild Muster from its source.

"""


def output(*command: object) -> str:
    return subprocess.check_output([str(word) for word in command], text=True)


def is_elf(path: pathlib.Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def check_glibc(path: pathlib.Path) -> None:
    for version in re.findall(r"Name: GLIBC_(\S+)", output("readelf", "--version-info", path).partition("Version needs")[2]):
        if not version.startswith("2.") or int(version.split(".")[1]) > OLDEST_GLIBC:
            sys.exit(f"build-packages: {path.name} needs GLIBC_{version}, which glibc 2.{OLDEST_GLIBC} lacks")


def bundle(prefix: pathlib.Path, arch: str) -> set[pathlib.Path]:
    """Copies the shared libraries into PREFIX/lib64/muster, and returns the originals."""
    folder = prefix / "lib64/muster"
    folder.mkdir()
    pending, originals = [path for path in prefix.rglob("*") if is_elf(path)], set()
    while pending:
        path = pending.pop()
        check_glibc(path)
        dynamic = output("readelf", "--dynamic", path)
        names = [name for name in re.findall(r"\(NEEDED\).*\[(.*)\]", dynamic) if not OF_THE_HOST.fullmatch(name)]
        # RUNPATH, unlike RPATH, does not apply to what the host's libraries load.
        if names:
            output("patchelf", "--set-rpath", "$ORIGIN/" + os.path.relpath(folder, path.parent), path)
        elif "PATH)" in dynamic:
            output("patchelf", "--remove-rpath", path)
        for name in names:
            original = pathlib.Path(f"/usr/lib/{arch}-linux-gnu", name).resolve()
            if original not in originals:
                originals.add(original)
                pending.append(shutil.copy(original, folder / name))
    return originals


def linked_statically(objects: pathlib.Path, arch: str) -> set[pathlib.Path]:
    """The archives that the build names, and the C library of the step daemon."""
    links = re.findall("^ LINK_ARGS =.*", (objects / "build.ninja").read_text(), re.M)
    named = re.findall(r" (/(?:usr/)?lib/\S+\.a)\b", " ".join(links))
    return {pathlib.Path(name).resolve() for name in named + [output(f"{arch}-linux-gnu-gcc", "-print-file-name=libc.a").strip()]}


def write_notices(files: set[pathlib.Path], folder: pathlib.Path) -> set[tuple[str, str]]:
    """Returns the name and version of each Debian source package."""
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    rows = [("FILE", "SOURCE", "VERSION")]
    for file in sorted(files, key=lambda file: file.name):
        # dpkg knows some files only below /lib.
        package = output("dpkg-query", "--search", "*" + str(file).removeprefix("/usr")).partition(": ")[0]
        source, version = output("dpkg-query", "--show", "--showformat=${source:Package} ${source:Version}", package).split()
        shutil.copy(f"/usr/share/doc/{package.partition(':')[0]}/copyright", folder / f"{source}.copyright")
        rows.append((file.name, source, version))
    (folder / "README").write_text(NOTICE + "".join("%-28s %-22s %s\n" % row for row in rows))
    return {(source, version) for _, source, version in rows[1:]}
