"""The tests of tests/cluster as tasks."""
import glob
import importlib
import os
import signal
import subprocess
import sys

from . import isolation, pool, settings

DIRECTORY = os.path.join(settings.TOP, "tests/cluster")
sys.path.insert(0, DIRECTORY)
import harness  # noqa: E402

# Time for a test to take its clusters down after its time limit.
CLEANUP_SEC = 90
# A test's seconds are for running alone. The limit only has to end a test that hangs, and beside others a test gets less of a CPU.
LIMIT_FACTOR, LIMIT_FACTOR_FULL = 3, 10
# The files whose tests CI also runs with a Prolog and an Epilog. At size full the others do too. These
# second runs have CI's counts, and sanitizers only in these files.
PROLOG_FILES = {"hello", "lost", "records"}


class Interrupted(BaseException):
    """Not an Exception, so that no handler in a test swallows it."""


def interrupt(number, _frame):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise Interrupted("the test reached its time limit" if number == signal.SIGALRM else "the run was stopped")


def name_of(test):
    return "cluster/" + harness.name_of(test)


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


def task(test, seed, keep=False, full_counts=False, after=(), prolog=False):
    ci_counts = full_counts and prolog
    limit_sec = int(test.seconds * (LIMIT_FACTOR_FULL if full_counts else LIMIT_FACTOR) * harness.SLOW)
    # In memory, a test's fsync does not wait for what other tests and the compiler write.
    in_memory = "disk" not in test.host and (ci_counts or not full_counts)

    def inside(directory):
        on_host = os.open(directory, os.O_PATH)
        if in_memory:
            isolation.mount("tmpfs", directory, "tmpfs")
        if prolog:
            os.environ["MUSTER_TEST_PROLOG"] = "1"
        if prolog and not in_prolog_files(test):
            os.environ["MUSTER_BUILD_SAN"] = os.environ["MUSTER_BUILD"]
        if ci_counts:
            os.environ.update(settings.size_variables("ci"), MUSTER_TEST_SIZE="ci", MUSTER_TEST_COUNTS="ci")
        sys.setswitchinterval(0.001)
        signal.signal(signal.SIGTERM, interrupt)
        signal.signal(signal.SIGALRM, interrupt)
        signal.alarm(limit_sec)
        code = harness.run_one(test, seed, directory)
        if code == 1 and keep and in_memory:
            subprocess.run(["cp", "-a", directory + "/.", "/proc/self/fd/%d/" % on_host], pass_fds=[on_host])
        return code

    def body(directory):
        visible = settings.needed_directories() + [directory]
        return isolation.run(lambda: inside(directory), visible, limit_sec + int(CLEANUP_SEC * harness.SLOW), test.host)

    cpus = test.own_cpus if full_counts else 0
    return pool.Task(name_of(test) + ("+prolog" if prolog else ""), body, cpus, after=after, verbose=True, last=cpus > 0)
