"""Requests that are too large for one event: others are served between their slices, and the command waits for the last."""
import collections
import concurrent.futures
import os
import pathlib

from harness import USER, check, equal, test, wait_until

TASKS = 2500


def cluster_with_split_array(t, controllers):
    """Gives the cluster, an array of USER whose tasks each have a row, and a file that stops the slices while it exists."""
    c = t.cluster(controllers=controllers, nodes=1, settings={"MaxArraySize": str(TASKS), "MessageTimeout": "6"})
    stop = pathlib.Path(c.home, "no-slices")
    for name in c.controllers():
        c.stop(name)
        c.c["controllers"][name].update(build=os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster"),
                                        env={"MUSTER_FAULT_NO_SLICES": str(stop)})
    for name in c.controllers():
        c.start(name)
    c.leader(60)
    array = c.sbatch("-H", "-a", "0-%d" % (TASKS - 1), "--wrap", "true", user=USER)
    c.run("scontrol", "hold", *["%d_%d" % (array, task) for task in range(TASKS)], user=USER, timeout=120).ok()
    return c, array, stop


def states(c, array):
    return collections.Counter(c.run("squeue", "-h", "-r", "-tall", "-j", array, "-o%T").ok().out.split())


def wait_half_done(c, array):
    wait_until("the first slice", 60, lambda: states(c, array)["CANCELLED"])
    check(states(c, array)["PENDING"], "the whole array was cancelled in one event")


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_mass_cancellation(t):
    c, array, stop = cluster_with_split_array(t, 3)
    stop.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        scancel = pool.submit(c.run, "scancel", array, user=USER, timeout=200)
        try:
            wait_half_done(c, array)
            equal(c.run("srun", "echo", "served").ok().out, "served\n", "another user's job")
            leader = c.leader()
            c.kill(leader)
            c.leader(60)
            equal(c.run("srun", "echo", "served").ok().out, "served\n", "a job under the new leader")
            c.start(leader)
            check(not scancel.done(), "scancel ended while work was left: %r", scancel.done() and scancel.result().err)
        finally:
            stop.unlink()
        equal(scancel.result().ok().err, "", "what scancel printed")
    equal(states(c, array), {"CANCELLED": TASKS}, "the tasks when scancel has ended")
    c.check_history()


@test(build="plain", prolog=False, seconds=120)
def test_queue_is_current_before_the_database(t):
    jobs = 500
    ids = [str(job) for job in range(1, jobs + 1)]
    c = t.cluster(controllers=1, nodes=1)
    stall = pathlib.Path(c.home, "no-writes")
    name, = c.controllers()
    c.stop(name)
    c.c["controllers"][name].update(build=os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster"),
                                    env={"MUSTER_FAULT_NO_WRITES": str(stall)})
    c.start(name)
    c.leader(60)
    c.run("muster", "bench", "submit", "-c", 8, "-n", jobs, timeout=120).ok()
    equal(c.run("sacct", "-nX", "-ostate", "-j", jobs).ok().out.split(), ["PENDING"], "the last job before the stall")
    stall.touch()
    try:
        c.run("scancel", *ids).ok()
        wait_until("a stalled write", 60, lambda: stall.stat().st_size)
        squeue = c.run("squeue", "-h", "-tall", "-o%T").ok()
    finally:
        stall.unlink()
    equal((squeue.out.split(), squeue.err), (["CANCELLED"] * jobs, ""), "the queue during the stall")
    equal(c.run("sacct", "-nX", "-ostate%20", "-j", ",".join(ids)).ok().out.count("CANCELLED"), jobs, "the cancelled jobs in the history")


@test(sizes="ci full", prolog=False, seconds=240)
def test_update_names_all_refusing_tasks(t):
    """Each task has a record of its own, as a started one has. There are more than one request can check."""
    c = t.cluster(controllers=1, nodes=1, settings={"MaxArraySize": str(TASKS)})
    array = c.sbatch("-H", "-t30", "-a", "0-%d" % (TASKS - 1), "--wrap", "true", user=USER)
    c.run("scontrol", "hold", *["%d_%d" % (array, task) for task in range(TASKS)], user=USER, timeout=120).ok()
    short = "7,100-1299,2400-2499"
    c.run("scontrol", "update", "jobid=%d_[%s]" % (array, short), "timelimit=10", user=USER, timeout=120).ok()

    def shown(field):
        return collections.Counter(c.run("squeue", "-h", "-r", "-j", array, "-o", field).ok().out.split())

    equal(shown("%l"), {"10:00": 1301, "30:00": 1199}, "the limits after an update of some tasks")
    partial = c.run("scontrol", "update", "jobid=%d" % array, "timemin=20", "comment=taken", user=USER, timeout=120).refused()
    equal([line.partition(":")[0] for line in partial.err.splitlines()], ["%d_%s" % (array, short)], "the tasks that refused")
    equal(shown("%l,%k"), {"10:00,(null)": 1301, "30:00,taken": 1199}, "the tasks after an update that only some accept")
    c.run("scontrol", "update", "jobid=%d" % array, "timelimit+=1", timeout=120).ok()
    equal(shown("%l"), {"11:00": 1301, "31:00": 1199}, "the limits after each task was reached once")
