"""Builds the programs of the releases from git history. Run it as a script to fill the cache in advance.

The cache is outside the work tree, where test users can read it and only root can write. MUSTER_TEST_CACHE moves it."""
import fcntl
import os
import pathlib
import shlex
import subprocess
import tempfile
import time

COMMITS = {
    "0.1.0": "7b7e75eb43361ce195c268dbcc1b35c558fbf092",
    "0.2.0": "d6a3122173293210313934a30e8b311013e6f451",
    "0.3.0": "e56af74421fb5cfc10781c9805d1f08c0eaa1729",
    "0.4.0": "a757f9bdf723bdb11a1bcc273e8fa93270a6db80",
    "0.5.0": "a2eeb36dd53b1ede96fc38ea89a3afa48e263641",
    "0.6.0": "ff6d12c3758df48bd3d7fc189cb2f9b0bd7434c2",
}
FIRST, PREVIOUS = "0.1.0", "0.6.0"
TOP = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("MUSTER_TEST_CACHE", "/var/cache/muster-tests")).resolve()
GIT = ["git", "-c", "safe.directory=%s" % TOP, "-C", str(TOP)]
# muster-pmix is left out: that of 0.1.0 lets MPI programs delete files in /tmp.
TARGETS = ["log/ctld/musterd", "log/ctld/muster-history", "exec/muster-agent", "exec/muster-shepherd", "cli/muster"]
OPTIONS = ["--buildtype=plain", "-Dwarning_level=0", "-Dc_args=-O0 -w -pipe"]
OPTIMIZED_OPTIONS = ["--buildtype=plain", "-Dwarning_level=0", "-Dc_args=-O2 -w -pipe"]


def available():
    """False in a shallow clone or a source archive."""
    return subprocess.run(GIT + ["cat-file", "-e", COMMITS[FIRST] + "^{tree}"], capture_output=True).returncode == 0


def run(*command):
    """A release's build is kept whole, so ccache would only slow it down."""
    ran = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, umask=0o022,
                         env=dict(os.environ, CCACHE_DISABLE="1"))
    if ran.returncode:
        raise RuntimeError("cannot build the release: %s failed:\n%s" % (" ".join(map(str, command)), ran.stdout[-3000:]))


def reuse_objects(unless):
    """Variables with which a new build of this tree compiles only the sources that match the pattern UNLESS."""
    return {"CC": shlex.quote(str(TOP / "tests/cluster/reuse-cc")), "REUSE_BUILD": os.environ["MUSTER_BUILD_PLAIN"],
            "REUSE_UNLESS": unless}


def cache_directory():
    run("mkdir", "-p", CACHE)
    if CACHE.stat().st_uid != os.geteuid() or CACHE.stat().st_mode & 0o022:
        raise RuntimeError("other users can write to %s: set MUSTER_TEST_CACHE to a directory of your own" % CACHE)
    return CACHE


def build_in(version, name, options, targets):
    """Returns the build directory. Ninja completes an interrupted build, and rebuilds after a library has changed."""
    cache = cache_directory()
    source = cache / ("release-" + COMMITS[version][:7])
    with open(source.with_suffix(".lock"), "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not source.exists():
            with tempfile.TemporaryDirectory(dir=cache) as scratch:
                run(*GIT, "archive", "--prefix=source/", "-o", scratch + "/source.tar", COMMITS[version])
                run("tar", "--no-same-permissions", "-xf", scratch + "/source.tar", "-C", scratch)
                os.rename(scratch + "/source", source)
        if not (source / name / "build.ninja").exists():
            libraft = subprocess.run(["pkg-config", "--variable=prefix", "muster-raft"], capture_output=True, text=True).stdout.strip()
            run("meson", "setup", *options, "--pkg-config-path=" + libraft, source / name, source)
        run("ninja", "-C", source / name, *targets)
    return str(source / name)


def wait_for_next_second():
    """Makes the bystander files that a test has planted older than any job of 0.1.0.

    After a job, the agent of 0.1.0 removes the user's files in /dev/shm that were created since the job's start. It compares
    whole seconds, and takes the start to be 20 ms earlier."""
    time.sleep(1.05 - time.time() % 1)


def build(version=FIRST, more_targets=()):
    """The build directory of a release's programs, unoptimized, for the compatibility tests."""
    if version == FIRST:
        wait_for_next_second()
    return build_in(version, "build", OPTIONS, TARGETS + list(more_targets))


def build_optimized(*targets, version=FIRST):
    """The build directory for benchmarks, at -O2 like a default build. Builds only the given Ninja targets."""
    return build_in(version, "build-optimized", OPTIMIZED_OPTIONS, targets or TARGETS)


if __name__ == "__main__":
    print("\n".join(map(build, reversed(COMMITS))) if available() else "the releases are not in this repository")
