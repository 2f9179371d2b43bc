"""A command that names many jobs is one request: none of them starts, and it is finished without the command."""
import collections
import os
import pathlib
import subprocess

from harness import USER, check, equal, local, test, wait_until

OTHER = "daemon"
EVENT_JOBS = 10000  # the most that one event names


def states(c, *filters):
    return collections.Counter(c.run("squeue", "-h", "-r", "-tall", "-o%T", *filters).ok().out.split())


def signal_events(c):
    return len(c.run("muster", "events", "--kind", "job_signal").ok().out.splitlines())


def submit_dependents(c, parent):
    """An array and a plain job, which leave a file if they start after PARENT."""
    words = ("-d", "afterany:%d" % parent, "--wrap", "touch started")
    return c.sbatch("-a", "0-3", *words, user=USER), c.sbatch(*words, user=USER)


def check_none_started(c, *jobs):
    equal(c.run("srun", "echo", "idle").ok().out, "idle\n", "a later job")
    nodes = c.run("sacct", "-nXP", "-onodelist", "-j", ",".join(map(str, jobs))).ok().out.splitlines()
    equal(set(nodes), {"None assigned"}, "the nodes of the cancelled jobs")
    check(not os.path.exists(os.path.join(c.home, "started")), "the script of a cancelled job ran")


@test(prolog=False)
def test_jobs_and_tasks_are_cancelled_together(t):
    c = t.cluster(controllers=1, nodes=1)
    for number, by_filter in enumerate((True, False), 1):
        parent = c.sbatch("-H", "--wrap", "true", user=USER)
        array, job = submit_dependents(c, parent)
        c.run("scancel", *(["--me"] if by_filter else [parent, "%d_[0-3]" % array, job]), user=USER).ok()
        check_none_started(c, parent, array, job)
        equal(signal_events(c), number, "the requests so far")


@test(sizes="ci full", prolog=False)
def test_jobs_and_tasks_are_signalled_together(t):
    c = t.cluster(controllers=1, nodes=1)
    script = c.script('#!/bin/sh\ntrap "echo got; exit" USR1\necho ready\nwhile :; do sleep 0.1; done\n')
    held = c.sbatch("-H", "-a", "0-1", script)
    array = c.sbatch("--mem=16", "-a", "0", script)
    jobs = [c.sbatch("--mem=16", script) for _ in range(2)]
    outputs = ["slurm-%d_0.out" % array] + ["slurm-%d.out" % job for job in jobs]
    for name in outputs:
        c.wait_text(name, "ready")
    c.run("scancel", "-b", "-sUSR1", jobs[0], "%d_0" % array).ok()
    c.run("scancel", "-b", "-sUSR1", jobs[1], "%d_1" % held).refused("job id %d: Job is pending" % held)
    for name in outputs:
        c.wait_text(name, "got")
    equal(signal_events(c), 2, "the requests")
    c.run("scancel", held).ok()


def submit_many(c):
    """More held jobs of USER than one event can name; gives their IDs."""
    count = EVENT_JOBS + 100
    c.run("muster", "bench", "submit", "-c", 32, "-n", count, user=USER, timeout=300).ok()
    ids = sorted(map(int, c.run("squeue", "-h", "-o%i", "-u", USER).ok().out.split()))
    equal(len(ids), count, "the submitted jobs")
    return ids


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_interrupted_scancel_of_many_jobs(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MaxJobCount": "20000"})
    stop = pathlib.Path(c.home, "no-slices")
    c.stop("c1")
    c.c["controllers"]["c1"].update(build=os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster"),
                                    env={"MUSTER_FAULT_NO_SLICES": str(stop)})
    c.start("c1")
    c.leader(60)
    ids = submit_many(c)
    foreign = c.sbatch("-H", "--wrap", "true", user=OTHER)
    refusal = c.run("scontrol", "hold", *ids[:-1], foreign, ids[-1], user=USER, timeout=120).refused("for job %d" % foreign)
    equal(refusal.err.count(" for job "), 1, "the refused jobs")
    dependents = submit_dependents(c, ids[0])

    stop.touch()
    with subprocess.Popen(["scancel", "-u", USER], env=local.environment(c.c)) as scancel:
        try:
            wait_until("the first slice", 60, lambda: states(c)["CANCELLED"])
            check(scancel.poll() is None, "scancel ended while work was left")
        finally:
            scancel.kill()
    equal(c.run("srun", "echo", "served").ok().out, "served\n", "another user's job")
    check(states(c, "-u", USER)["PENDING"] > EVENT_JOBS / 2, "the slices were not held up")
    stop.unlink()
    wait_until("the rest", 120, lambda: set(states(c, "-u", USER)) == {"CANCELLED"})
    check_none_started(c, *dependents)
    equal(states(c, "-u", OTHER), {"PENDING": 1}, "another user's held job")
    c.run("scancel", foreign).ok()


@test(sizes="ci full", prolog=False)
def test_scancel_by_filter_passes_over_ended_jobs(t):
    """A job ends after scancel has listed it. The question holds scancel between its query and its request."""
    c = t.cluster(controllers=1, nodes=1)
    ending, staying = (c.sbatch("-H", "--wrap", "true") for _ in range(2))
    with subprocess.Popen(["scancel", "-i", "-u", "root"], env=local.environment(c.c), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as scancel:
        equal(scancel.stdout.read(6), b"Cancel", "the first question")
        c.run("scancel", ending).ok()
        errors = scancel.communicate(b"y\ny\n")[1]
    equal((scancel.returncode, errors), (0, b""), "the exit code and the errors")
    equal(c.wait_ended(staying)[staying][0].split()[0], "CANCELLED", "the other job")
