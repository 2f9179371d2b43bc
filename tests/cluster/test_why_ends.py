"""muster why on the real cause of an end, on two pending jobs and beside a long queue; and what a waiting srun says."""
import json
import os
import pty
import re
import select
import subprocess

from harness import USER, check, equal, local, test, wait_until
from test_explain import has, wait_running

SLEEP = ("--mem=10", "--wrap", "sleep 300")


def why(c, job, *options):
    return c.run("muster", "why", job, *options).ok().out


@test(sizes="ci full", prolog=False)
def test_causes_of_ends(t):
    c = t.cluster(controllers=1, nodes=3, settings={"KillWait": "1"})
    c.run("scontrol", *"create reservation ReservationName=short StartTime=now Duration=30 Users=root Nodes=n3".split()).ok()
    reserved = c.sbatch("--reservation=short", "-t60", *SLEEP)
    downed, lowered = (c.sbatch("-w", node, "--no-requeue", "-t60", *SLEEP, user=USER) for node in ("n2", "n1"))
    for job in reserved, downed, lowered:
        wait_running(c, job)
    c.run("scontrol", "update", "NodeName=n2", "State=DOWN", "Reason=repair").ok()
    c.run("scontrol", "update", "JobId=%d" % lowered, "EndTime=now+15").ok()
    c.run("scontrol", "update", "ReservationName=short", "EndTime=now+15").ok()
    parent = c.sbatch("-H", "-wn1", "--mem=10", "--wrap", "exit 3")
    child = c.sbatch("-dafterok:%d" % parent, "--kill-on-invalid-dep=yes", *SLEEP)
    c.run("scontrol", "release", parent).ok()
    c.wait_ended(reserved, downed, lowered, parent, child, seconds=120)
    has(why(c, reserved), "before its time limit, because its reservation short ended")
    has(why(c, downed), "node n2 was taken down by root")
    has(why(c, lowered), "reached its time limit, which an operator had set to 00:")
    said = why(c, child)
    has(said, "its dependency afterok:%d can never be satisfied: job %d ended as FAILED" % (parent, parent))
    check("RUNNING" not in said and "held" not in said, "the answer describes the parent as it was: %s", said)
    equal(why(c, parent).count("exit code 3"), 1, "how often the cause of a failure is given")


@test(sizes="ci full", prolog=False)
def test_long_queue(t):
    c = t.cluster(controllers=1, nodes=1, cpus=2, settings={"KillWait": "1", "SchedulerParameters": "bf_max_job_test=20"})
    c.run("scontrol", "update", "PartitionName=debug", "DefaultTime=1").ok()
    holder = c.sbatch("-c2", "-t10", *SLEEP)
    wait_running(c, holder)
    c.run("muster", "bench", "submit", "-c", 4, "-n", 3000, "--run").ok()
    last = c.sbatch(*SLEEP)
    child = c.sbatch("-dafterok:%d" % (last - 5), *SLEEP)
    wait_until("a pending reason", 60, lambda: "Priority" in c.run("squeue", "-h", "-j", last, "-o", "%r").out)
    said = why(c, last)
    has(said, "is roughly estimated to start", "held by job %d" % holder, "and at least", "because it was submitted earlier")
    left_out, ahead = map(int, re.search(r"leave out (\d+) pending jobs; about (\d+) of them are ahead", said).groups())
    check(2000 < ahead <= left_out < 3000, "of 3,000 jobs ahead, %d and %d are left out", ahead, left_out)
    # Two jobs of one minute run at a time.
    start, first = (json.loads(why(c, job, "--json=2")) for job in (last, holder + 1))
    hours = (start["expected_start_usec"] - first["expected_start_usec"]) / 3600e6
    check(start["estimated"] and 22 < hours < 28, "the estimate is %.0f hours, not about 25", hours)
    check("cut short" in said and start["search_cut"], "the jobs ahead of a rough start pass as tried: %s", said)
    has(why(c, child), "job %d is pending with the reason Priority" % (last - 5))
    has(why(c, last, "--before", last - 1000), "Job %d goes before job %d because it was submitted earlier" % (last - 1000, last))
    c.run("scancel", "-u", "root").ok()


@test(sizes="ci full", prolog=False)
def test_waiting_step(t):
    c = t.cluster(controllers=1, nodes=2, cpus=2, gpus=1, settings={"KillWait": "1"})
    for resource, job_options, step_options in (("GPUs", "-N1 -n2 --gres=gpu:1", "-n1 --exact"), ("GPUs", "-N2 --gres=gpu:1", ""),
                                                ("CPUs", "-N1 -n2", "")):
        step = "srun %s sh -c 'until [ -e go$SLURM_JOB_ID ]; do sleep .1; done'" % step_options
        job = c.sbatch(*job_options.split(), "-o%j.out", "--wrap", "%s & %s; wait; sleep 300" % (step, step))
        wait_until("a waiting step", 60, lambda: "temporarily disabled" in c.read("%d.out" % job, 60))
        wait_until("the step in its way", 60, lambda: "Step %d.0 uses as many %s as the job has" % (job, resource) in why(c, job))
        c.run("touch", "go%d" % job).ok()
        wait_until("the end of the steps", 60, lambda: "further step" not in why(c, job))
        c.run("scancel", job).ok()


def said_while_waiting(c, words, on_terminal, until):
    """What WORDS prints on standard error while its job waits, until it has printed UNTIL and has then been cancelled."""
    reader, writer = pty.openpty() if on_terminal else os.pipe()
    seen = []

    def has_said():
        while select.select([reader], [], [], 0)[0]:
            seen.append(os.read(reader, 4096).decode())
        return until in "".join(seen) and c.run("squeue", "-h", "-tPD", "-o", "%r").out.strip() not in ("", "None")
    with subprocess.Popen(words, env=local.environment(c.c), stdin=subprocess.DEVNULL, stderr=writer) as child:
        try:
            wait_until("the messages of " + words[0], 60, has_said)
        finally:
            c.run("scancel", "-tPD", "-u", "root").ok()
            child.wait(60)
    has_said()
    os.close(reader)
    os.close(writer)
    return "".join(seen).splitlines()


@test(sizes="ci full", prolog=False)
def test_waiting_allocation(t):
    c = t.cluster(controllers=1, nodes=1, cpus=2, settings={"KillWait": "1"})
    holder = c.sbatch("-c2", "-t30", *SLEEP)
    wait_running(c, holder)
    cause = r"Job \d+ is expected to start at \S+ on n1\. It waits for 1 CPU on n1, held by job %d until \S+\." % holder
    for command in "srun", "salloc":
        lines = said_while_waiting(c, [command, "--mem=10", "-t5", "true"], True, "held by")
        after = next(n for n, line in enumerate(lines) if line.endswith("queued and waiting for resources")) + 1
        check(re.fullmatch(command + ": " + cause, lines[after]), "%s printed %s", command, lines)
        equal(sum("expected" in line for line in lines), 1, "the lines with the cause")
    for options, on_terminal, until in ([], False, "queued"), (["--quiet"], True, ""):
        lines = said_while_waiting(c, ["srun", *options, "true"], on_terminal, until)
        check(not any("expected" in line for line in lines), "srun %s printed %s", options, lines)
    c.run("scontrol", "update", "PartitionName=debug", "MaxTime=60").ok()
    has("\n".join(said_while_waiting(c, ["srun", "-t90", "true"], True, "What helps")), "can never start", "MaxTime=01:00:00")
    c.run("scancel", holder).ok()
