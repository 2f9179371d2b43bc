"""The tests of tests/cluster as tasks."""
import glob
import importlib
import math
import os
import signal
import subprocess
import sys
import tempfile

from . import isolation, pool, settings

DIRECTORY = os.path.join(settings.TOP, "tests/cluster")
sys.path.insert(0, DIRECTORY)
import harness  # noqa: E402
import release_build  # noqa: E402, F401

# Time for a test to take its clusters down after its time limit.
CLEANUP_SEC = 90
# A test's seconds are for running alone, at the counts of size ci. Tests that are not quick also wait for downloads, disks and
# each other's builds, which the CPU pressure does not show.
NOT_QUICK_FACTOR, FULL_COUNTS_FACTOR = 3, 10
# The files whose tests CI also runs with a Prolog and an Epilog. At size full the others do too. These
# second runs have CI's counts, and sanitizers only in these files.
PROLOG_FILES = {"hello", "lost", "records"}


class Interrupted(BaseException):
    """Not an Exception, so that no handler in a test swallows it."""


def interrupt(number, _frame):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise Interrupted("the test reached its time limit" if number == signal.SIGALRM else "the run was stopped")


def interrupt_at(deadline):
    def on_alarm(*_):
        remaining = deadline.remaining()
        if remaining <= 0:
            interrupt(signal.SIGALRM, None)
        signal.alarm(math.ceil(remaining))

    signal.signal(signal.SIGALRM, on_alarm)
    on_alarm()


def name_of(test, prolog=False):
    return "cluster/" + harness.name_of(test) + ("+prolog" if prolog else "")


def find_tests(only="", files=None):
    """The tests whose name contains ONLY, longest time limit first."""
    for path in sorted(glob.glob(os.path.join(DIRECTORY, "test_*.py"))):
        module = importlib.import_module(os.path.basename(path)[:-3])
        for name, value in vars(module).items():
            if name.startswith("test_") and callable(value) and value not in harness.TESTS:
                sys.exit("%s: %s would never run: mark it with @test()" % (path, name))
    tests = [test for test in harness.TESTS if only in name_of(test) and (not files or test.__module__[len("test_"):] in files)]
    return sorted(tests, key=lambda test: -test.seconds)


def in_prolog_files(test):
    return test.__module__[len("test_"):] in PROLOG_FILES


def runs_with_prolog(test, size):
    """Whether TEST runs a second time, with a Prolog and an Epilog."""
    return test.prolog and (size == "full" or (size == "ci" and in_prolog_files(test)))


def task(test, seed, keep=False, full_counts=False, after=(), prolog=False, sanitized=True):
    ci_counts = full_counts and prolog
    limit_sec = test.seconds
    if full_counts:
        limit_sec *= FULL_COUNTS_FACTOR
    elif "fast" not in test.sizes:
        limit_sec *= NOT_QUICK_FACTOR
    is_isolated = isolation.can_isolate()
    # In memory, a test's fsync does not wait for what other tests and the compiler write.
    in_memory = is_isolated and "disk" not in test.host and (ci_counts or not full_counts)

    def inside(directory, run_directory):
        on_host = os.open(directory, os.O_PATH)
        if in_memory:
            isolation.mount("tmpfs", directory, "tmpfs")
        if prolog:
            os.environ["MUSTER_TEST_PROLOG"] = "1"
        os.environ["MUSTER_TEST_SEED"] = str(seed)
        if not sanitized or (prolog and not in_prolog_files(test)):
            os.environ["MUSTER_BUILD_SAN"] = os.environ["MUSTER_BUILD"]
        if ci_counts:
            os.environ.update(settings.size_variables("ci"), MUSTER_TEST_SIZE="ci", MUSTER_TEST_COUNTS="ci")
        sys.setswitchinterval(0.001)
        signal.signal(signal.SIGTERM, interrupt)
        interrupt_at(harness.Deadline(limit_sec))
        code = harness.run_one(test, seed, directory, run_directory, ("/tmp", "/dev/shm") if is_isolated else ())
        if code == 1 and keep and in_memory:
            subprocess.run(["cp", "-a", directory + "/.", "/proc/self/fd/%d/" % on_host], pass_fds=[on_host])
        return code

    def body(directory):
        visible = settings.needed_directories() + [directory]
        kill_after_sec = int((limit_sec * harness.LONGEST_STRETCH + CLEANUP_SEC) * harness.SLOW)
        if is_isolated:
            return isolation.run(lambda: inside(directory, "/run"), visible, kill_after_sec, test.host)
        with tempfile.TemporaryDirectory(prefix="muster-test-run-", dir="/tmp") as run_directory:
            os.chmod(run_directory, 0o755)
            return isolation.run(lambda: inside(directory, run_directory), visible, kill_after_sec, optional=True)

    cpus = test.own_cpus if full_counts else 0
    return pool.Task(name_of(test, prolog), body, cpus, after=after, verbose=True, last=cpus > 0)
