"""Faults of a compute node."""
import contextlib
import os
import pathlib
import signal
import subprocess

import inject
from harness import check, local

from ..records import Violation, now
from .data import empty, remove
from .hosts import down


def signal_all(bed, node, number):
    """Signals every process in the node's network namespace, and returns how many there are."""
    network, pids = os.stat("/run/netns/" + local.netns_name(bed.c, node)), []
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if os.path.samestat((process / "ns/net").stat(), network) and int(process.name) != os.getpid():
                pids.append(int(process.name))
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    return len(pids)


def power_off(bed, node):
    def is_empty():
        signal_all(bed, node, signal.SIGSTOP)
        count = signal_all(bed, node, signal.SIGKILL)
        for folder in local.cgroups(bed.c, node):
            for state in pathlib.Path(folder).glob("freezer.state"):
                state.write_text("THAWED")
        return count == 0
    bed.expect("the end of all processes on " + node, is_empty)


def crash(bed, fault):
    """The agent, step daemons and tasks die at once. Half of the time the node has rebooted."""
    with down(bed, fault.targets):
        power_off(bed, fault.target)
        if fault.draw.random() < 0.5:
            bed.new_boot_id(fault.target)
        yield


def batch_step_daemons(bed, node):
    for pid in local.below(bed.c):
        with contextlib.suppress(OSError):
            words = pathlib.Path("/proc/%d/cmdline" % pid).read_text().split("\0")
            if words[0].startswith("slurmstepd/") and words[1].startswith("%s/spool/%s/" % (bed.dir, node)) and words[2] == "batch":
                yield pid


def kill_in_burst(bed, fault):
    """While short tasks follow each other, the agent is killed several times, and then a step daemon. No task may start twice."""
    starts = bed.work.directory / ("burst.%f" % now())
    starts.touch()
    starts.chmod(0o666)
    script = "echo $SLURM_ARRAY_TASK_ID,$PPID >>%s" % starts
    job = bed.submit_unchecked("--array=1-300", "--no-requeue", "-w", fault.target, "--wrap", script)

    def let_tasks_start():
        """Gives up after a while, because other faults may stop the scheduler."""
        wanted, deadline = len(starts.read_text().split()) + fault.draw.randrange(17, 57), now() + 4
        while len(starts.read_text().split()) < wanted and now() < deadline:
            bed.sleep(0.01)

    for _ in range(3):
        let_tasks_start()
        with down(bed, fault.targets):
            bed.note("the agent was killed after %d starts" % len(starts.read_text().split()))
    let_tasks_start()
    daemons = list(batch_step_daemons(bed, fault.target))
    for pid in fault.draw.sample(daemons, min(len(daemons), 1)):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
            bed.note("step daemon %d was killed" % pid)
            bed.totals["killed step daemons"] += 1
    yield
    bed.insist("scancel", "--name=fault")
    rows = [line.split(",") for line in starts.read_text().split()]
    bed.totals["tasks in bursts"] += len(rows)
    bed.totals["reused step daemons"] += len(rows) - len({daemon for _, daemon in rows})
    if len(rows) != len({task for task, _ in rows}):
        raise Violation(1, "a task of job %s started twice" % job)


def shut_down(bed, fault):
    """An orderly reboot: every process gets SIGTERM, and later SIGKILL."""
    with down(bed, fault.targets, signal.SIGTERM):
        signal_all(bed, fault.target, signal.SIGTERM)
        bed.sleep(1)
        power_off(bed, fault.target)
        bed.new_boot_id(fault.target)
        yield


def boot_unhealthy(bed, fault):
    """A node boots with a defect that its health check takes seconds to find. It must start no job."""
    defect = bed.root / ("defect." + fault.target)
    with down(bed, fault.targets):
        power_off(bed, fault.target)
        bed.new_boot_id(fault.target)
        defect.touch()
        booted = now()
    bed.expect("the health check of " + fault.target, defect.read_text)
    yield
    for mark in bed.work.marks():
        if mark.node == fault.target and mark.time > booted:
            raise Violation(2, "%s ran on %s, which had not passed its health check" % (mark.name, mark.node))
    defect.unlink()


def lose_spool(bed, fault):
    """The agent restarts with -c, with an empty spool, or with job records that are empty or gone."""
    spool, agent = bed.root / "spool" / fault.target, local.describe(bed.c, fault.target)
    how = fault.draw.choice(("-c", "an empty spool", "empty records", "no records"))
    with down(bed, fault.targets, signal.SIGTERM):
        bed.note("%s restarts with %s" % (fault.target, how))
        check(any(spool.glob("job_*/attempt")), "the spool of %s has no job record", fault.target)
        agent["words"] = ["-c"] if how == "-c" else []
        if how == "an empty spool":
            empty(spool)
        for record in spool.glob("job_*/attempt"):
            if how == "empty records":
                record.write_bytes(b"")
            elif how == "no records":
                remove(record)
    agent["words"] = []
    yield


def fill_spool(bed, fault):
    """SlurmdSpoolDir is full, as after unpacking a large container image."""
    with inject.full(bed.root / "spool" / fault.target):
        yield


def hide_users_files(bed, fault):
    """The file system of the jobs' output is not mounted."""
    pid, users = bed.pid(fault.target), bed.work.output.parent
    on_node = ["nsenter", "--mount", "--target", str(pid)]
    subprocess.run(on_node + ["mount", "-n", "-t", "tmpfs", "-o", "mode=755", "none", users], check=True)
    check(not os.path.exists("/proc/%d/root%s" % (pid, bed.work.output)), "%s still sees the output directory", fault.target)
    yield
    subprocess.run(on_node + ["umount", "-nl", users], check=True)
