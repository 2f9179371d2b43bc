"""Builds the Debian packages for the tests that need them. Run it as a script to fill the cache in advance.

They are built without optimization, and again only after a source file has changed. CI takes most object files from its build."""
import fcntl
import glob
import hashlib
import os
import pathlib
import shutil
import subprocess

import release_build
from release_build import GIT, TOP, cache_directory, reuse_objects

NAMES = ("muster-client", "muster-controller", "muster-node", "muster-web")
QUICK = {"DEB_BUILD_OPTIONS": "noopt noautodbgsym", "DEB_CFLAGS_APPEND": "-g0",
         "DPKG_DEB_COMPRESSOR_TYPE": "gzip", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}


def sources():
    """The files that the packages are made from, relative to the top folder."""
    listed = subprocess.run(GIT + ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], capture_output=True, text=True)
    names = listed.stdout.split("\0") if listed.returncode == 0 else glob.glob("**", root_dir=TOP, recursive=True)
    return sorted(name for name in names if not name.startswith(("tests/", "build")) and (TOP / name).is_file())


def source_digest(options):
    digest = hashlib.sha256(options.encode())
    for name in sources():
        digest.update(name.encode() + hashlib.sha256((TOP / name).read_bytes()).digest())
    return digest.hexdigest()


def build(quick=False):
    """Returns a dictionary from each of NAMES to the path of its .deb file. QUICK takes object files from the build, as CI does."""
    reuse = reuse_objects(r"MU_\w*DIR") if quick or os.environ.get("MUSTER_TEST_SIZE") == "ci" else {}
    cache = cache_directory() / ("debs-" + hashlib.sha256(bytes(TOP)).hexdigest()[:8] + ("-ci" if reuse else ""))
    return build_tree(TOP, cache, source_digest(repr(reuse)), reuse)


def build_release():
    """The same for the previous release, by its own deploy/build-packages."""
    objects = pathlib.Path(release_build.build())
    reuse = dict(reuse_objects(r"MU_\w*DIR"), REUSE_BUILD=str(objects))
    return build_tree(objects.parent, cache_directory() / ("debs-" + release_build.PREVIOUS), "complete", reuse)


def build_tree(top, cache, key, reuse):
    stamp = cache / key
    with open("%s.lock" % cache, "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists():
            shutil.rmtree(cache, ignore_errors=True)
            ran = subprocess.run([top / "deploy/build-packages", cache], env={**os.environ, **QUICK, **reuse}, stdin=subprocess.DEVNULL,
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            if ran.returncode:
                raise RuntimeError("deploy/build-packages failed:\n" + ran.stdout[-4000:])
            stamp.touch()
    return {name: str(next(cache.glob(name + "_*.deb"))) for name in NAMES}


if __name__ == "__main__":
    print("\n".join(build().values()))
