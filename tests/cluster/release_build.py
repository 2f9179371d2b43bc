"""Builds the programs of the previous release from git history. Run it as a script to fill the cache in advance.

The cache is outside the work tree, where test users can read it and only root can write. MUSTER_TEST_CACHE moves it."""
import fcntl
import os
import pathlib
import shlex
import subprocess
import tempfile

PREVIOUS = "0.7.0"
COMMIT = "ee04d25346f0959f26bfc2c897ccf96c532902f2"
TOP = pathlib.Path(__file__).resolve().parents[2]
CACHE = pathlib.Path(os.environ.get("MUSTER_TEST_CACHE", "/var/cache/muster-tests")).resolve()
GIT = ["git", "-c", "safe.directory=%s" % TOP, "-C", str(TOP)]
TARGETS = ["log/ctld/musterd", "log/ctld/muster-history", "exec/muster-agent", "exec/muster-shepherd", "cli/muster",
           "cli/web/muster-web", "log/ctld/muster-filter", "log/program/muster-program", "tests/exec/nvml/libnvidia-ml.so.1"]
SIMULATED_NODES = "tests/log/bench_agents"
OPTIONS = ["--buildtype=plain", "-Dwarning_level=0", "-Dc_args=-O0 -w -pipe"]
OPTIMIZED_OPTIONS = ["--buildtype=plain", "-Dwarning_level=0", "-Dc_args=-O2 -w -pipe"]


def available():
    """False in a shallow clone or a source archive."""
    return subprocess.run(GIT + ["cat-file", "-e", COMMIT + "^{tree}"], capture_output=True).returncode == 0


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


def build_in(name, options, targets):
    """Returns the build directory. Ninja completes an interrupted build, and rebuilds after a library has changed."""
    cache = cache_directory()
    source = cache / ("release-" + COMMIT[:7])
    with open(source.with_suffix(".lock"), "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not source.exists():
            with tempfile.TemporaryDirectory(dir=cache) as scratch:
                run(*GIT, "archive", "--prefix=source/", "-o", scratch + "/source.tar", COMMIT)
                run("tar", "--no-same-permissions", "-xf", scratch + "/source.tar", "-C", scratch)
                os.rename(scratch + "/source", source)
        if not (source / name / "build.ninja").exists():
            libraft = subprocess.run(["pkg-config", "--variable=prefix", "muster-raft"], capture_output=True, text=True).stdout.strip()
            run("meson", "setup", *options, "--pkg-config-path=" + libraft, source / name, source)
        run("ninja", "-C", source / name, *targets)
    return str(source / name)


def build(more_targets=()):
    """The build directory of the previous release's programs, unoptimized, for the upgrade tests."""
    return build_in("build", OPTIONS, TARGETS + list(more_targets))


def build_optimized(*targets):
    """The build directory for benchmarks, at -O2 like a default build. Builds only the given Ninja targets."""
    return build_in("build-optimized", OPTIMIZED_OPTIONS, targets or [*TARGETS, SIMULATED_NODES])


if __name__ == "__main__":
    print(build() if available() else "the previous release is not in this repository")
