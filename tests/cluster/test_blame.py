"""Failures are charged to the job, the node or neither, and requeues back off."""
import contextlib
import datetime
import json
import os
import pwd
import shlex
import signal
import time
from unittest import mock

import inject
from harness import USER, check, equal, local, test, wait_until

# In its first run, a task records its own and its step daemon's process IDs, and waits.
TASK = """#!/bin/sh
[ "${SLURM_RESTART_COUNT:-0}" = 0 ] || exec echo "again on $SLURMD_NODENAME"
echo $PPID $$ >tmp.$$ && mv tmp.$$ $1.$SLURMD_NODENAME
exec sleep 600
"""


def cluster(t, nodes=2, start=True, **settings):
    settings = {"KillWait": "1", "MusterHeartbeat": "1", "SlurmdTimeout": "300", **settings}
    return t.cluster(controllers=1, nodes=nodes, cpus=8, gpus=0, start=start, settings=settings)


def lines(c, *words):
    return c.run(*words).ok().out.splitlines()


def runs(c, job, fields="State,FailedNode"):
    return lines(c, "sacct", "-DXnP", "-j", job, "-o", fields)


def wait_tasks_started(c, step_name):
    """Waits until the controller knows that a step of that name runs its program."""
    def reported():
        events = map(json.loads, lines(c, "muster", "events", "--kind", "steps_reported", "--json=2"))
        steps = [{s["name"]: s["value"] for s in change["settings"]} for event in events for change in event["changes"]]
        return any(step.get("Name") == step_name and "TasksStarted" in step for step in steps)
    wait_until("the program of the step " + step_name, 60, reported, 0.3)


def drained(c):
    return lines(c, "sinfo", "-hN", "-t", "drain", "-o", "%N")


def wait_gone(c, *jobs):
    wait_until("the end of the jobs", 60, lambda: not lines(c, "squeue", "-h", "-j", ",".join(map(str, jobs))), 0.3)


def signal_step(c, marker, number):
    for pid in c.read(marker, 60).split():
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), number)


@test(sizes="ci full", prolog=False)
def test_bad_jobs_drain_little(t):
    """The site has set a limit for each user."""
    prolog = os.path.join(t.dir, "prolog")
    with open(prolog, "w") as f:
        f.write('#!/bin/sh\n[ "$SLURM_JOB_NAME" != bad ]\n')
    os.chmod(prolog, 0o755)
    c = cluster(t, Prolog=prolog, AuthInfo="cred_expire=1", MusterDrainUserPercent="10")
    c.sbatch("--mem=50", "--wrap", "sleep 600", user=USER)
    for option, status in ("--container-image=x", "1:0"), ("--output=/nowhere/out", "0:53"):
        job = c.sbatch(option, "--array=1-8", "-c2", "--mem=50", "--wrap", "true", user=USER)
        wait_until("the end of the array", 60, lambda: drained(c) or not lines(c, "squeue", "-h", "-j", job), 0.3)
        equal(drained(c), [], "nodes drained by " + option)
        equal([run for run in runs(c, job, "State,ExitCode") if not run.startswith("REQUEUED")], ["FAILED|" + status] * 8,
              "runs with " + option)
    jobs = [c.sbatch("-Jbad", "-w", node, "--mem=50", "--wrap", "true", user=USER) for node in ("n1", "n2")]
    wait_until("the failed launches", 60, lambda: all("REQUEUED|" in runs(c, job) for job in jobs), 0.3)
    node, = drained(c)
    equal(c.run("srun", "--mem=50", "echo", "works").ok().out, "works\n", "another user's job")
    wait_until("the warning", 30, lambda: "automatic drains" in c.run("muster", "doctor").out, 0.5)
    c.run("scancel", *jobs).ok()
    wait_gone(c, *jobs)
    c.run("scontrol", "update", "nodename=" + node, "state=resume").ok()
    wait_until("the end of the warning", 30, lambda: "automatic drains" not in c.run("muster", "doctor").out, 0.5)


def cluster_with_mount_on_n2(t, mount='-t tmpfs -o mode=755 none "$0"', **settings):
    """MOUNT has the arguments of mount(8), in which $0 is the home directory."""
    c = cluster(t, start=False, **settings)
    hide = ["unshare", "-m", "sh", "-c", 'mount %s && exec "$@"' % mount, c.home]
    plain = local.command_of
    with mock.patch.object(local, "command_of", lambda conf, name: (hide if name == "n2" else []) + plain(conf, name)):
        local.up(c.c)
    return c


@test(sizes="ci full", prolog=False)
def test_node_without_file_system(t):
    """A job gets a further try only while the other node is free."""
    c = cluster_with_mount_on_n2(t)
    c.run("scontrol", "update", "nodename=n1", "weight=9").ok()
    words = ("--exclusive", "-o", "logs/%j", "--wrap", "echo $SLURMD_NODENAME; sleep 600")
    first = c.sbatch(*words, user=USER)
    c.wait_text("logs/%s" % first, "n1")
    second = c.sbatch(*words, user=USER)
    wait_gone(c, second)
    equal((runs(c, first), runs(c, second), drained(c)), (["REQUEUED|", "RUNNING|"], ["FAILED|"], []), "the runs and the drained nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_broken_step_daemon(t):
    c = cluster_with_mount_on_n2(t, "--bind /bin/false " + shlex.quote(local.find_program(local.find_build(), "muster-shepherd")),
                                 AuthInfo="cred_expire=2")
    job = c.sbatch("--array=1-4", "--exclusive", "-o", "out.%a", "--wrap", "echo $SLURMD_NODENAME", user=USER)
    wait_gone(c, job)
    equal((drained(c), "NODE_FAIL|n2" in runs(c, job)), ([], True), "drained nodes, and whether a launch has failed")
    equal([c.read("out.%d" % task) for task in range(1, 5)], ["n1\n"] * 4, "the tasks' output")


@test(sizes="full", build="plain", seconds=240, prolog=False)
def test_directory_timeout(t):
    c = cluster(t, nodes=1, start=False)
    inject.preload(c, "n1", "slow_directory", SLOW_DIRECTORY=c.home)
    local.up(c.c)
    hang = c.script("", "hang.%d" % pwd.getpwnam(USER).pw_uid)
    job = c.sbatch("--export=NIL", "--no-requeue", "-o", "out", "--wrap", "echo ran", user=USER)
    wait_until("the time-out", 120, lambda: len(runs(c, job)) > 1, 1)
    os.unlink(hang)
    equal(drained(c), [], "drained nodes")
    wait_gone(c, job)
    equal((c.read("out"), set(runs(c, job))), ("ran\n", {"REQUEUED|", "COMPLETED|"}), "the job's output and runs")


def lose_node(t, number, returns):
    """Sends the signal NUMBER to everything on n2, under jobs of each kind."""
    c = cluster(t, nodes=3)
    task = c.script(TASK)
    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=spare").ok()

    def submit(name, *options, srun="srun -K", then=""):
        return c.sbatch("-o", name, "--mem=50", "--wrap", "%s %s %s%s" % (srun, task, name, then), *options, user=USER)

    jobs = {"plain": submit("plain", "-N2"), "array": submit("array", "-N2", "--array=1"),
            "ignored": submit("ignored", "-N2", then="; true"),
            "het": submit("het", "-w", "n1", ":", "-x", "n1", "--mem=50", srun="srun -K --het-group=0,1"),
            "first": submit("first", "-x", "n1", srun="exec")}
    once = submit("once", "-N2", "--no-requeue")
    rescue = c.sbatch("-d", "afternotok:%d" % jobs["plain"], "--wrap", "true")
    background = 'cd $0; ("$@" >$1.out 2>&1; echo $? >$1.tmp; mv $1.tmp $1.code) >/dev/null 2>&1 &'
    c.run("sh", "-c", background, c.home, "sbatch", "--wait", "-N2", "--mem=50", "--wrap", "srun -K %s waited" % task).ok()
    c.run("sh", "-c", background, c.home, "srun", "-K", "-N2", "--mem=50", "-Jalone", task, "alone").ok()
    names = [*jobs, "once", "waited", "alone"]
    for name in names:
        c.read(name + ".n2", 60)
    c.kill("n2")
    for name in names:
        signal_step(c, name + ".n2", number)
    wait_until("the failure of the scripts", 60, lambda: "2" not in lines(c, "squeue", "-h", "-tR", "-o", "%D"), 0.3)
    provisional, output = runs(c, once), c.read("once")
    c.run("scontrol", "update", "nodename=n3", "state=resume").ok()
    if returns:
        c.start("n2")
    else:
        c.run("scontrol", "update", "nodename=n2", "state=down", "reason=dead", "fenced").ok()
    wait_gone(c, once, *jobs.values())
    for name, job in jobs.items():
        equal(runs(c, job), ["NODE_FAIL|n2", "COMPLETED|"] * (2 if name == "het" else 1), "the runs of " + name)
        equal(c.read(name).count("again on"), 1 if name == "first" else 2, "tasks in the second run of " + name)
    equal((provisional, runs(c, once)), (["RUNNING|"], ["NODE_FAIL|n2"]), "a job with --no-requeue, before and after")
    check("n2" in output, "the output does not name the node: %r", output)
    equal(c.read("sbatch.code", 60), "0\n", "the exit code of sbatch --wait")
    check(c.read("srun.code", 60) != "0\n", "srun succeeded")
    equal(lines(c, "sacct", "-XnP", "--name=alone", "-S", "now-1hour", "-o", "State,FailedNode"), ["NODE_FAIL|n2"], "the job of srun")
    equal(lines(c, "squeue", "-h", "-j", rescue, "-o", "%r"), ["DependencyNeverSatisfied"], "the afternotok job")
    own = c.sbatch("-N2", "--wrap", "srun sh -c 'kill -%d $$'" % number, user=USER)
    wait_gone(c, own)
    equal(runs(c, own), ["FAILED|"], "a job that kills its own tasks")
    if not returns:
        c.start("n2")


@test(sizes="ci full", prolog=False)
def test_node_killed(t):
    lose_node(t, signal.SIGKILL, returns=False)


@test(sizes="ci full", prolog=False)
def test_node_shut_down(t):
    lose_node(t, signal.SIGTERM, returns=True)


@test(sizes="full")
def test_node_killed_and_back(t):
    lose_node(t, signal.SIGKILL, returns=True)


@test(sizes="ci full", prolog=False)
def test_step_on_silent_node(t):
    c = cluster(t, nodes=3)
    c.kill("n2")
    step = "srun -N2 -n2 printenv SLURMD_NODENAME"
    c.sbatch("-N3", "--no-kill", "--mem=50", "-o", "spare", "-e", "spare.err", "--wrap", step + "; touch done")
    job = c.sbatch("-w", "n[1-2]", "--mem=50", "-o", "out", "-e", "err", "--wrap", step)
    wait_until("srun's notice", 60, lambda: "n2 is not responding" in c.read("err", 60))
    c.read("done", 60)
    c.start("n2")
    wait_gone(c, job)
    equal((sorted(c.read("spare").split()), sorted(c.read("out").split()), runs(c, job)), (["n1", "n3"], ["n1", "n2"], ["COMPLETED|"]),
          "the steps with and without a spare node")


@test(prolog=False)
def test_requeue_delay(t):
    c = cluster(t, nodes=1, RequeueExit="42")
    for name, ending in ("exit", "exit 42"), ("asked", "scontrol requeue $SLURM_JOB_ID; sleep 600"):
        before = time.time()
        job = c.sbatch("--wrap", "echo run >>%s; %s" % (name, ending), user=USER)
        for count in 1, 2:
            wait_until("the requeue", 60, lambda: int(lines(c, "squeue", "-h", "-j", job, "-O", "RestartCnt")[0]) >= count, 0.2)
            state, reason, start = lines(c, "squeue", "-h", "-j", job, "-o", "%T %r %S")[0].split()
            equal((state, reason, c.read(name)), ("PENDING", "BeginTime", "run\n" * count), "the requeued job")
            check(before + 119 <= datetime.datetime.fromisoformat(start).timestamp() <= time.time() + 121, "it starts at %s", start)
            c.run("scontrol", "update", "job=%d" % job, "StartTime=now" if count == 1 else "TimeLimit=5", user=USER).ok()


@test(sizes="ci full", prolog=False)
def test_elapsed_across_outage(t):
    c = cluster(t, nodes=1)
    job = c.sbatch("--wrap", "touch started; until [ -e go ]; do sleep 0.1; done")
    c.read("started", 60)
    c.kill("c1")
    c.script("", "go")
    wait_until("the end of the job", 60, lambda: not any("/job_" in group for group in local.cgroups(c.c)))
    ended = time.time()
    time.sleep(4)  # The length of the outage.
    c.start("c1")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job's state")
    end, = runs(c, job, "End")
    check(datetime.datetime.fromisoformat(end).timestamp() <= ended, "the job ends at %s, during or after the outage", end)
