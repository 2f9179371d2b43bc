"""build.py ARCH VERSION OPTIMIZATION packages|trial: builds the packages and the tar file, or a trial installation, into out/.

deploy/build-packages runs it in a Debian 12 root, in a directory that has the source tree as muster/.
Of an earlier build there, it keeps only the object files."""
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


def run(*command: object, cwd: pathlib.Path | None = None) -> None:
    subprocess.run([str(word) for word in command], check=True, cwd=cwd)


def compile_programs(arch: str, optimization: str) -> None:
    """The programs keep their symbols, for backtraces."""
    options = ["--prefix=/usr", "--sysconfdir=/etc", "--buildtype=plain", "-Dportable=true", "-Dtests=disabled",
               "-Dpam_module_dir=lib64/security", f"-Dc_args=-O{optimization} -pipe"]
    if arch != platform.machine():
        pathlib.Path("cross.ini").write_text(CROSS_FILE.format(arch))
        options.append("--cross-file=cross.ini")
    if (OBJECTS / "build.ninja").exists():
        options.append("--reconfigure")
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


def make_debs(arch: str) -> None:
    """By the rules of the native packages, which install the documents and the logrotate files themselves."""
    source = pathlib.Path("deb/muster")
    debian = source / "debian"
    shutil.copytree(DEPLOY, source / "deploy")
    shutil.move(source / "deploy/debian", debian)
    shutil.copy("changelog", debian)
    (source / "proto/schema").mkdir(parents=True)
    shutil.copy(DEPLOY.parent / "proto/schema/version.h", source / "proto/schema")
    shutil.copytree(PREFIX, debian / "portable/usr", symlinks=True)
    shutil.move(debian / "portable/usr/share/doc/muster", source / "documents")
    for rules in STAGE.glob("etc/logrotate.d/*"):
        shutil.copy(rules, debian / f"{rules.name}.logrotate")
    with open(debian / "muster-client.install", "a") as files:
        files.write("usr/lib64/muster\ndocuments/bundled usr/share/doc/muster\n")
    run("env", f"OLDEST_GLIBC=2.{libraries.OLDEST_GLIBC}", "dpkg-buildpackage", "--build=binary", "--no-sign", "--no-check-builddeps",
        "--no-pre-clean", "--build-profiles=pkg.muster.portable", "--host-type", f"{arch}-linux-gnu", cwd=source)
    for package in source.parent.glob("*.deb"):
        shutil.move(package, OUT)


def make_trial(arch: str) -> None:
    """With the fake NVML where deploy/local-cluster looks for it."""
    shutil.copytree(PREFIX, OUT, symlinks=True, dirs_exist_ok=True)
    nvml = OUT / "tests/exec/nvml/libnvidia-ml.so.1"
    nvml.parent.mkdir(parents=True)
    run(f"{arch}-linux-gnu-gcc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-I.", "-o", nvml, "tests/exec/fake_nvml.c", cwd=DEPLOY.parent)


def make_tar(arch: str, version: str) -> None:
    name = f"muster-{version}-{arch}"
    shutil.copytree(PREFIX, name, symlinks=True)
    shutil.copy(DEPLOY / "portable/muster-setup", f"{name}/sbin")
    run("tar", "--sort=name", "--owner=0", "--group=0", "--mode=go=rX", "-czf", OUT / f"{name}.tar.gz", name)


def main(arch: str, version: str, optimization: str, product: str) -> None:
    run("rm", "-rf", STAGE, OUT, "deb", "rpm", *pathlib.Path().glob(f"muster-*-{arch}"))
    OUT.mkdir()
    compile_programs(arch, optimization)
    add_documents()
    bundled = libraries.bundle(PREFIX, arch)
    sources = libraries.write_notices(bundled | libraries.linked_statically(OBJECTS, arch), DOCS / "bundled")
    if product == "trial":
        make_trial(arch)
        return
    make_debs(arch)
    make_rpms(arch, version, sources)
    make_tar(arch, version)


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except subprocess.CalledProcessError as failure:
        sys.exit(f"build-packages: this step failed with status {failure.returncode}: {' '.join(map(str, failure.cmd))}")
