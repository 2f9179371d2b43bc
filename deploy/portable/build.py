"""build.py ARCH VERSION OPTIMIZATION: builds the rpm packages and the tar file into out/.

deploy/build-packages runs it in a Debian 12 root, in a directory that has the source tree as muster/."""
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys

import libraries
import spec

DEPLOY = pathlib.Path(__file__).resolve().parents[1]
OBJECTS, STAGE, OUT = (pathlib.Path(name).resolve() for name in ("obj", "stage", "out"))
PREFIX = STAGE / "usr"
DOCS = PREFIX / "share/doc/muster"
CROSS_FILE = """[binaries]
c = '{0}-linux-gnu-gcc'
ar = '{0}-linux-gnu-ar'
strip = '{0}-linux-gnu-strip'
pkgconfig = '{0}-linux-gnu-pkg-config'
exe_wrapper = 'qemu-{0}'
[host_machine]
system = 'linux'
cpu_family = '{0}'
cpu = '{0}'
endian = 'little'
"""


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def compile_programs(arch: str, optimization: str) -> None:
    """The programs keep their symbols, for backtraces."""
    options = ["--prefix=/usr", "--sysconfdir=/etc", "--buildtype=plain", "-Dportable=true", "-Dtests=disabled", "-Db_pie=true",
               "-Dpam_module_dir=lib64/security", "-Dc_link_args=-Wl,-z,relro,-z,now",
               f"-Dc_args=-O{optimization} -pipe -fstack-protector-strong -fstack-clash-protection -D_FORTIFY_SOURCE=2"]
    if arch != platform.machine():
        pathlib.Path("cross.ini").write_text(CROSS_FILE.format(arch))
        options.append("--cross-file=cross.ini")
    run("meson", "setup", *options, OBJECTS, DEPLOY.parent)
    run("meson", "install", "--quiet", "-C", OBJECTS, "--destdir", STAGE)
    # The installation makes the auditor, so that an upgrade leaves it alone.
    shutil.rmtree(PREFIX / "libexec/muster/auditors", ignore_errors=True)


def add_documents() -> None:
    for source, target in (("docs", "manual"), ("examples", "examples"), ("monitoring", "monitoring")):
        shutil.copytree(DEPLOY / source, DOCS / target)
    shutil.copy(DEPLOY.parent / "LICENSE", DOCS)
    (STAGE / "etc/logrotate.d").mkdir(parents=True)
    for rules in DEPLOY.glob("debian/*.logrotate"):
        # The directive needs logrotate 3.21.
        (STAGE / "etc/logrotate.d" / rules.stem).write_text(re.sub(r"\s*ignoreduplicates", "", rules.read_text()))


def make_rpms(arch: str, version: str, bundled: set[tuple[str, str]]) -> None:
    pathlib.Path("muster.spec").write_text(spec.text(version, STAGE, bundled))
    run("rpmbuild", "-bb", "--quiet", "--target", arch, "--define", f"_topdir {os.getcwd()}/rpm", "muster.spec")
    for package in pathlib.Path("rpm/RPMS", arch).iterdir():
        shutil.move(package, OUT)


def make_tar(arch: str, version: str) -> None:
    name = f"muster-{version}-{arch}"
    shutil.copytree(PREFIX, name, symlinks=True)
    shutil.copy(DEPLOY / "portable/muster-setup", f"{name}/sbin")
    run("tar", "--sort=name", "--owner=0", "--group=0", "--mode=go=rX", "-czf", OUT / f"{name}.tar.gz", name)


def main(arch: str, version: str, optimization: str) -> None:
    OUT.mkdir()
    compile_programs(arch, optimization)
    add_documents()
    bundled = libraries.bundle(PREFIX, arch)
    sources = libraries.write_notices(bundled | libraries.linked_statically(OBJECTS, arch), DOCS / "bundled")
    make_rpms(arch, version, sources)
    make_tar(arch, version)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except subprocess.CalledProcessError as failure:
        sys.exit(f"build-packages: this step failed with status {failure.returncode}: {' '.join(map(str, failure.cmd))}")
