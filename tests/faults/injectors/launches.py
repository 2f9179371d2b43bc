"""Faults that make jobs fail at their start or end. Only those of a site's program may drain a node."""
import contextlib

from harness import ENDED

from .. import limits, observe
from ..records import Violation, now
from .jobs import wait_for_launch

TASKS = 30


def lock_directory(bed, _fault):
    """A user's output directory is unwritable, while an older job still writes there. No node may be drained."""
    directory = bed.shared_directory("users/locked.%f" % now())
    bed.submit_unchecked("-o", directory / "older", "--wrap", "echo began; sleep 600")
    bed.expect("the older job", (directory / "older").exists)
    directory.chmod(0o555)
    job = bed.submit_unchecked("--array=1-6", "-c3", "-o", directory / "%a", "--wrap", "true")
    wait_for_launch(bed, job)
    yield
    for node, (state, reason) in observe.nodes(bed).items():
        if state.startswith("drain") and str(directory) in reason:
            raise Violation(2, "a user's directory has drained %s: %s" % (node, reason))
    directory.chmod(0o777)
    bed.busy_until = max(bed.busy_until, now() + limits.AFTER_REPAIR - limits.PATIENCE)
    bed.expect("the end of job " + job, lambda: not bed.insist("squeue", "-h", "-j", job, "-t", "pending,running"))
    bed.insist("scancel", "--name=fault")


@contextlib.contextmanager
def failing_program(bed, fault, key):
    if key not in bed.c["set"]:
        bed.note("this cluster has no " + key)
        yield
        return
    switch = bed.root / (key + ".fails")
    bed.excuses.broken.update(bed.nodes)  # Any job may meet it, and its drain lasts.
    switch.touch()
    for node in fault.targets:
        bed.submit_unchecked("-w", node, "--wrap", "true")
    bed.expect("a failure of " + key, switch.read_text)
    yield
    bed.totals["failed site programs"] += len(switch.read_text().split())
    switch.unlink()
    bed.insist("scancel", "--name=fault")


def fail_prologs(bed, fault):
    """Prolog fails on every node."""
    with failing_program(bed, fault, "Prolog"):
        yield


def fail_epilogs(bed, fault):
    """Epilog fails on every node."""
    with failing_program(bed, fault, "Epilog"):
        yield


def fail_scripts(bed, fault):
    """On one node, the tasks of an array fail at once. That is their result, and the node stays in service."""
    job = bed.submit_unchecked("--array=1-%d" % TASKS, "-c2", "--wrap", "[ $SLURMD_NODENAME != %s ] && sleep 0.3" % fault.target)
    yield

    def last_states():
        return bed.insist("sacct", "-anPX", "-j", job, "-o", "State").split()
    bed.expect("the end of job " + job, lambda: set(last_states()) <= set(ENDED))
    bed.totals["scripts that failed at once"] += last_states().count("FAILED")
    state, reason = observe.nodes(bed)[fault.target]
    if state.startswith("drain") and "job %s" % job in reason:
        raise Violation(2, "failing scripts have drained %s: %s" % (fault.target, reason))
