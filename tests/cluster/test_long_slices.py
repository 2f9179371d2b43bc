"""A long slice of the scheduling cycle is computed by a child process. The harness replays every decision afterwards."""
import concurrent.futures
import contextlib
import os
import pathlib
import select
import signal

from harness import equal, test, wait_until
from test_quotas import metric

JOB = ("--mem=100", "--wrap", "true")


def cluster_with_long_slices(t, controllers):
    c = t.cluster(controllers=controllers, nodes=1)
    for name in c.controllers():
        c.stop(name)
        c.c["controllers"][name].update(build=os.environ["MUSTER_BUILD"] + "/tests/cluster",
                                        env={"MUSTER_FAULT_LONG_SLICES": os.path.join(c.dir, "stall")})
        c.start(name)
    c.leader(60)
    return c


@contextlib.contextmanager
def stalled_child(c):
    """Yields a job, and a pidfd of the child that has decided to start it."""
    stall = pathlib.Path(c.dir, "stall")
    stall.touch()
    stall.chmod(0o666)
    job = c.sbatch(*JOB)
    with open(os.pidfd_open(wait_until("a child", 60, lambda: stall.stat().st_size)), "rb", buffering=0) as child:
        yield job, child.fileno()
    stall.unlink()


def check_completed(c, *jobs):
    c.wait_ended(*jobs)
    runs = c.run("sacct", "-XnP", "--duplicates", "-o", "State", "-j", ",".join(map(str, jobs))).ok().out.split()
    equal(runs, ["COMPLETED"] * len(jobs), "the runs")


@test(build="plain", prolog=False)
def test_long_slice(t):
    c = cluster_with_long_slices(t, 1)
    with stalled_child(c) as (first, _):
        second = c.sbatch(*JOB)
        equal(c.run("squeue", "-h", "-o", "%T").ok().out.split(), ["PENDING"] * 2, "the queue during the slice")
    check_completed(c, first, second)
    wait_until("the count of long slices", 10, lambda: metric(c, "muster_pass_long_slices_total") >= 2)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        with stalled_child(c) as (job, _):
            update = pool.submit(c.run, "scontrol", "update", "JobId=%d" % job, "CPUsPerTask=2")
            wait_until("a repeated update", 30, lambda: metric(c, "muster_refused_total", 'kind="busy"'))
        update.result().refused()
    check_completed(c, job)

    with stalled_child(c) as (job, child):
        signal.pidfd_send_signal(child, signal.SIGKILL)
        c.wait_logged("c1", "the controller computes the slice itself")
        check_completed(c, job)


@test(sizes="ci full", build="plain", prolog=False)
def test_long_slice_of_a_killed_leader(t):
    c = cluster_with_long_slices(t, 3)
    with stalled_child(c) as (job, child):
        for name in c.controllers():
            c.kill(name)
        wait_until("the child's end", 30, lambda: select.select([child], [], [], 0)[0])
    for name in c.controllers():
        c.start(name)
    c.leader(60)
    check_completed(c, job)
