"""Builds the portable packages and the tar file for the tests, and the hosts to try them on. All of it is cached, and needs the network."""
import contextlib
import ctypes
import fcntl
import os
import pathlib
import shutil
import subprocess

import debs
from harness import TOP, check, equal
from hosts import Site
from release_build import cache_directory

HOST_PACKAGES = "iproute2,munge,openmpi-bin,procps,python3,rpm"
# The rpm database of a Debian host is empty. This says in rpm's terms what the host has.
HOST_SPEC = """Name: host
Version: 1
Release: 1
Summary: What the host has
License: none
Provides: /bin/sh, gzip, munge, shadow-utils, tar, util-linux
Provides: libc.so.6(GLIBC_2.34)(64bit), libgnutls.so.30()(64bit), libmunge.so.2()(64bit), libpam.so.0()(64bit)
%description
%files
"""
CLONE_NEWNET = 0x40000000


def run(*command, **more):
    ran = subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, capture_output=True, text=True, **more)
    check(ran.returncode == 0, "%s: exit code %d\n%s%s", " ".join(ran.args), ran.returncode, ran.stdout[-3000:], ran.stderr[-3000:])
    return ran.stdout


@contextlib.contextmanager
def cached(name, key):
    """Yields a directory of the cache, and whether the caller must create it."""
    path = cache_directory() / name
    with open("%s.key" % path, "a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        stale = file.read() != key or not path.exists()
        if stale:
            file.truncate(0)
            run("rm", "-rf", "--one-file-system", path)
        yield path, stale
        if stale:
            file.write(key)


def in_root(work, arch, script):
    return run(TOP + "/deploy/portable/in-root", arch, "sh", "-ec", script, cwd=work)


def build_options():
    return "" if os.environ["MUSTER_TEST_COUNTS"] == "long" else "noopt"


def build(arch):
    """The build's directory. It has the packages in files/, with a later release of the rpm packages in files/new/."""
    work = cache_directory() / ("portable-" + arch)
    with cached(work.name + ".out", debs.source_digest(build_options()) + HOST_SPEC) as (out, stale):
        if stale:
            has_objects = (work / (".muster-portable-" + arch)).exists()
            run("rm", "-rf", "--one-file-system", work / "files" if has_objects else work)
            run(TOP + "/deploy/build-packages", "--portable", "--arch", arch, "--work-dir", work, out,
                env=dict(os.environ, DEB_BUILD_OPTIONS=build_options()))
            shutil.copytree(out, work / "files")
            (work / "host.spec").write_text(HOST_SPEC)
            in_root(work, arch, "sed 's/^Release: 1/Release: 2/' muster.spec >new.spec; for name in new host; do rpmbuild -bb --target "
                                + arch + ' -D "_topdir /build/rpm" -D "_rpmdir /build/files/$name" $name.spec; done')
    return work


def bare_root():
    """A Debian 12 with MUNGE and MPI, but without the libraries that Muster is built with."""
    with cached("bare-root", HOST_PACKAGES) as (root, stale):
        if stale:
            mirror = run(TOP + "/deploy/debian-mirrors").split()[0]
            run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=" + HOST_PACKAGES, "bookworm", root, mirror)
    found = [path for name in "rocksdb nng jwt sodium protobuf-c microhttpd uv".split() for path in root.glob("usr/lib/*/lib%s.*" % name)]
    equal(found, [], "build libraries in the bare root")
    return root


def old_glibc(arch):
    """The folder with the loader and libraries of glibc 2.34, from conda-forge; None without micromamba."""
    if not shutil.which("micromamba"):
        return None
    package = "sysroot_linux-%s=2.34" % arch.replace("x86_", "")
    with cached("glibc-" + arch, package) as (prefix, stale):
        if stale:
            run("micromamba", "create", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge", package)
    return next(prefix.glob("*/sysroot/lib64"))


def leave_network():
    """For a test that needed this machine's network only for its downloads."""
    equal(ctypes.CDLL(None).unshare(CLONE_NEWNET), 0, "the result of unshare")


def make_site(t, names):
    """Bare hosts with the packages in /srv. The test leaves this machine's network."""
    work, root = build(os.uname().machine), bare_root()
    leave_network()
    site = Site(t, names, with_packages=False, root=root)
    shutil.copytree(work / "files", pathlib.Path(site.dir, "packages"), dirs_exist_ok=True)
    return site
