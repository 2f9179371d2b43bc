"""What a job has done stands, whatever happens to its agent or to another step. What a shutdown cuts short does not."""
import contextlib
import os
import re
import signal
import subprocess
import time

import inject
from harness import USER, check, equal, local, test, wait_until
from test_blame import cluster, lines, runs, signal_step, wait_gone

# task NAME [CODE] notes its step daemon and itself, and exits with CODE once "go" exists. At SIGTERM it exits with 0.
TASK = """#!/bin/sh
[ "${SLURM_RESTART_COUNT:-0}" = 0 ] || exit 0
trap "${ON_TERM-exit 0}" TERM
echo $PPID $$ >tmp.$$ && mv tmp.$$ $1.$SLURMD_NODENAME
until [ -e go ]; do sleep 0.2; done
exit ${2:-0}
"""
# The same for a task without a handler. It waits for the signal as an init process of a container does, or polls for it.
BLOCKING_TASK = """#!/usr/bin/python3 -S
import os, signal, sys, time
if "SLURM_RESTART_COUNT" in os.environ:
    sys.exit()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.system("echo %d %d >tmp.$$ && mv tmp.$$ %s.$SLURMD_NODENAME" % (os.getppid(), os.getpid(), sys.argv[1]))
while sys.argv[1] == "polls" and not signal.sigpending():
    time.sleep(0.2)
signal.sigwait([signal.SIGTERM])
signal.sigtimedwait([signal.SIGTERM], 2)
"""


def records(c, name, fields="State,ExitCode"):
    return lines(c, "sacct", "-DnP", "--name", name, "-S", "now-1hour", "-o", fields)


def submit(c, name, script, *options):
    return c.sbatch("-J", name, "--mem=50", "-o", name + ".out", *options, "--wrap", script, user=USER)


def start_client(c, name, command, *words):
    script = '("$@" >$0.out 2>&1; echo $? >$0.tmp; mv $0.tmp $0.code) >/dev/null 2>&1 &'
    c.run("sh", "-c", script, name, command, "-J", name, "--mem=50", *words, user=USER).ok()


@contextlib.contextmanager
def stopped(c, node):
    c.stop(node)
    yield
    c.start(node)


def finish_without_agent(t, absence):
    c = cluster(t, nodes=3)
    c.script(TASK, "task")
    done = "COMPLETED|0:0"
    jobs = [submit(c, "one", "srun ./task one", "-wn1"), submit(c, "two", "srun ./task two", "-wn[1-2]"),
            submit(c, "fails", "srun ./task fails 3", "-wn1")]
    start_client(c, "alone", "srun", "-wn[1-2]", "./task", "alone")
    start_client(c, "held", "salloc", "-wn[1-2]", "srun", "./task", "held")
    expected = {"one": [done] * 3, "two": [done] * 3, "fails": ["FAILED|3:0"] * 3, "alone": [done] * 2, "held": [done] * 2}
    successor = c.sbatch("-wn3", "-d", "afterok:%d:%d" % tuple(jobs[:2]), "--wrap", "true")
    for name in [name + ".n1" for name in expected] + ["two.n2", "alone.n2", "held.n2"]:
        c.read(name, 60)
    c.stop("n1")
    c.start("n1")
    c.wait_registered()
    with absence(c, "n1"):
        c.script("", "go")
        wait_until("the results", 90, lambda: {name: records(c, name) for name in expected} == expected, 1)
        equal([c.read(name + ".code", 60) for name in ("alone", "held")], ["0\n"] * 2, "the exit codes of srun and salloc")
        ends = {name: records(c, name, "End")[0] for name in expected}
        c.run("scontrol", "update", "nodename=n1", "state=down", "reason=silent").ok()
        equal(c.wait_ended(successor)[successor][0], "COMPLETED", "the successor")
    c.run("scontrol", "update", "nodename=n1", "state=resume")
    c.wait_idle()
    equal({name: records(c, name) for name in expected}, expected, "the records after the agent's return")
    equal({name: max(records(c, name, "End")) for name in expected}, ends, "the last end of each job and its steps")
    c.check_history()


@test(sizes="ci full", prolog=False, seconds=240)
def test_results_without_agent(t):
    finish_without_agent(t, stopped)


@test(sizes="ci full", prolog=False, seconds=240)
def test_results_with_hung_agent(t):
    finish_without_agent(t, inject.paused)


@test(sizes="ci full", prolog=False)
def test_results_before_agent_returns(t):
    """The script goes on to its next step, and an interactive job keeps its exit code."""
    c = cluster(t)
    c.script(TASK, "task")
    job = submit(c, "steps", "srun ./task steps 4; touch between; srun true", "-N2")
    start_client(c, "alone", "srun", "-wn1", "./task", "alone", "5")
    for name in "steps.n1", "steps.n2", "alone.n1":
        c.read(name, 60)
    with stopped(c, "n1"):
        c.script("", "go")
        c.read("between", 60)
        equal(c.read("alone.code", 60), "5\n", "the exit code of srun")
    wait_gone(c, job)
    c.wait_idle()
    equal(records(c, "steps", "State,ExitCode,NodeList")[2:], ["FAILED|4:0|n[1-2]", "COMPLETED|0:0|n[1-2]"], "the steps")
    equal(records(c, "alone"), ["FAILED|5:0"] * 2, "the job of srun")


@test(sizes="ci full", prolog=False)
def test_extern_step_ends_with_job(t):
    """The node closes it only after the Epilog."""
    local.write(t.dir + "/epilog", "#!/bin/sh\nsleep 2\n", 0o755)
    c = cluster(t, nodes=1, PrologFlags="Contain", Epilog=t.dir + "/epilog")
    for name in "srun", "salloc":
        c.run(name, "-J", name, "--mem=50", "true", user=USER).ok()
    c.wait_idle()
    for name in "srun", "salloc":
        ends = dict(line.split("|") for line in records(c, name, "JobName,End")[1::-1])
        equal(ends["extern"], ends[name], "the end of the extern step of " + name)
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_side_step_fails(t):
    """Steps from outside meet a full spool, or lose their step daemon."""
    c = cluster(t, start=False)
    spool = c.dir + "/spool/n2"
    os.makedirs(spool)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m,mode=755", "spool", spool], check=True)
    t.after.append(lambda: subprocess.run(["umount", "-l", spool], check=True))
    local.up(c.c)
    c.script(TASK, "task")
    jobs = {submit(c, "steps", "srun ./task steps", "-N2"): "COMPLETED|", submit(c, "plain", "./task plain", "-wn2"): "COMPLETED|",
            submit(c, "fails", "srun ./task fails 3", "-N2"): "FAILED|"}
    watched = submit(c, "watched", "./task watched", "-wn2")
    for name in "steps", "plain", "fails", "watched":
        c.read(name + ".n2", 60)
    with inject.full(spool):  # This comes first, because the files of an ended step would free some space.
        for job in jobs:
            c.run("srun", "--jobid", job, "--overlap", "true", user=USER).refused("No space left")
    start_client(c, "side", "srun", "--jobid", watched, "--overlap", "./task", "side")
    signal_step(c, "side.n2", signal.SIGKILL)
    check(c.read("side.code", 60) != "0\n", "the killed step succeeded")
    c.script("", "go")
    jobs[watched] = "COMPLETED|"
    wait_gone(c, *jobs)
    equal({job: "".join(runs(c, job)) for job in jobs}, jobs, "the runs")


def shut_down_after_save(c):
    c.script(TASK, "task")
    c.script(BLOCKING_TASK, "blocking")
    scripts = {"script": ("exec ./task script", "-wn2"), "step": ("srun ./task step; true", "-wn2"),
               "other": ("srun -N1 -wn2 ./task other", "-N2"),
               "waits": ("exec ./blocking waits", "-wn2"), "polls": ("exec ./blocking polls", "-wn2")}
    jobs = {name: submit(c, name, *words) for name, words in scripts.items()}
    spared = submit(c, "spared", "ON_TERM=- exec ./task spared", "-wn2")
    daemon = int(c.read("spared.n2", 60).split()[0])
    for name in jobs:
        c.read(name + ".n2", 60)
    with stopped(c, "n2"):
        os.kill(daemon, signal.SIGTERM)
        for name in jobs:
            signal_step(c, name + ".n2", signal.SIGTERM)
    wait_gone(c, *jobs.values())
    equal({name: runs(c, job) for name, job in jobs.items()}, dict.fromkeys(jobs, ["NODE_FAIL|n2", "COMPLETED|"]), "the runs")
    for name, job in jobs.items():
        told = c.run("muster", "why", job).ok().out
        check("node n2 shut down" in told and "node n2 failed" not in told, "why says of the job %s: %s", name, told)
    c.script("", "go")
    wait_gone(c, spared)
    equal(runs(c, spared), ["COMPLETED|"], "a job whose step daemon alone got the signal")


@test(sizes="ci full", prolog=False)
def test_shutdown_after_save(t):
    shut_down_after_save(cluster(t))


@test(sizes="ci full", prolog=False)
def test_shutdown_after_save_with_spank(t):
    local.write(t.dir + "/plugstack.conf", "optional /missing.so\n")
    shut_down_after_save(cluster(t, MusterSpank="yes", PlugStackConfig=t.dir + "/plugstack.conf"))


@test(sizes="ci full", prolog=False)
def test_step_outlasts_killed_srun(t):
    """Its tasks take until "go" to save. Meanwhile the scripts end or go on, and the agent is restarted."""
    c = cluster(t, KillWait="600")
    c.script(TASK, "task")
    # The agent has noticed the loss when it has run another step.
    srun = "ON_TERM=: srun ./task $SLURM_JOB_NAME & echo $! >$SLURM_JOB_NAME.srun; wait; srun --overlap touch $SLURM_JOB_NAME.lost; "
    jobs = {"stays": submit(c, "stays", srun + "until [ -e end ]; do sleep 0.2; done", "-N2"),
            "ends": submit(c, "ends", srun + "true", "-N2")}
    c.run("sh", "-c", "ON_TERM=: srun -J alone -N2 --mem=50 ./task alone >/dev/null 2>&1 & echo $! >alone.srun", user=USER).ok()
    names = ["alone", *jobs]
    for marker in (name + node for name in names for node in (".n1", ".n2")):
        c.read(marker, 60)
    alone = c.run("squeue", "-hn", "alone", "-o", "%i").ok().out.strip()
    for name in names:
        os.kill(int(c.read(name + ".srun", 60)), signal.SIGKILL)
    wait_until("the further steps", 60, lambda: all(os.path.exists("%s/%s.lost" % (c.home, name)) for name in jobs))
    with stopped(c, "n1"):
        pass
    c.wait_registered()
    time.sleep(2)
    saved = int(time.time())
    c.script("", "go")
    wait_until("the end of the step", 60, lambda: "CANCELLED" in records(c, "stays")[2])
    c.script("", "end")
    wait_gone(c, *jobs.values(), int(alone))
    for name in names:
        listing = c.run("sacct", "-nP", "--name", name, "-o", "JobID,State,ExitCode,End", env={"SLURM_TIME_FORMAT": "%s"}).ok().out
        rows = {row[0].partition(".")[2]: row[1:] for row in (line.split("|") for line in listing.splitlines())}
        (state, code, step_end), job_end = rows["0"], rows[""][2]
        equal((state.split()[0], code), ("CANCELLED", "0:9"), "the step of " + name)
        check(saved <= int(step_end) <= int(job_end), "the tasks of %s ended at %d, but sacct has\n%s", name, saved, listing)


# Notes each SIGUSR1 and SIGURG in NAME.RANK. srun passes on the first, and ignores the second.
COUNTER = """#!/usr/bin/python3 -S
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGURG, signal.SIGWINCH])
with open(sys.argv[1] + "." + os.environ["SLURM_PROCID"], "w", buffering=1) as notes:
    print("ready", file=notes)
    while True:
        print(signal.sigwait([signal.SIGUSR1, signal.SIGURG, signal.SIGWINCH]).name, file=notes)
"""


@test(sizes="ci full", prolog=False)
def test_full_signal_arrives_once(t):
    """The values are those of Slurm 24.11."""
    c = cluster(t)
    c.script(COUNTER, "counter")
    jobs = [submit(c, "plain", "trap : USR1; srun ./counter plain", "-N2"),
            submit(c, "het", "trap : USR1; srun ./counter het : ./counter het", "-wn1", ":", "--mem=50", "-wn2")]
    notes = ["plain.0", "plain.1", "het.0", "het.1"]

    def await_all(word):
        wait_until(word + " in every task", 60, lambda: all(word in c.read(name, 60) for name in notes))

    await_all("ready")
    for name in ("URG", "USR1"):
        c.run("scancel", "--full", "--signal", name, *jobs, user=USER).ok()
    await_all("SIGUSR1")
    c.run("scancel", "--signal", "WINCH", *jobs, user=USER).ok()
    await_all("SIGWINCH")
    equal({name: c.read(name).split() for name in notes}, dict.fromkeys(notes, ["ready", "SIGUSR1", "SIGWINCH"]), "the signals")
    c.run("scancel", *jobs).ok()


@test(sizes="ci full", prolog=False)
def test_cancel_missing_step(t):
    """The messages and codes are those of Slurm 24.11. The controllers need not have heard of a step that runs."""
    c = cluster(t)
    c.script(TASK, "task")
    job = submit(c, "job", "srun true; srun ./task first; srun -N1 ./task second; sleep 600", "-N2")
    for step, marker in ((1, "first"), (2, "second")):
        wait_until("the step", 60, lambda: any(name.startswith(marker) for name in os.listdir(c.home)), 0.01)
        c.run("scancel", "%d.%d" % (job, step), user=USER).ok()
    ended = ["RUNNING", "RUNNING", "COMPLETED", "CANCELLED", "CANCELLED"]
    wait_until("the end of the steps", 60, lambda: [state.split()[0] for state in records(c, "job", "State")] == ended)
    error = "scancel: error: Kill job error on job step id %d: Invalid job id specified\n" % job
    for options, expected in (([], (225, error)), (["-Q"], (225, error)), (["--me"], (225, error)), (["-s", "KILL"], (0, ""))):
        for step in (0, 99):
            ran = c.run("scancel", *options, "%d.%d" % (job, step), user=USER)
            equal((ran.code, ran.err), expected, "scancel %s of step %d" % (options, step))
    with stopped(c, "n1"):
        c.run("scancel", "%d.99" % job, user=USER).ok()
    c.run("scancel", job).ok()


@test(sizes="ci full", prolog=False)
def test_step_cause_outlives_daemon(t):
    """The step daemon dies during KillWait, while the agent is away too."""
    c = cluster(t, nodes=1, KillWait="600")
    c.script(TASK, "task")
    job = submit(c, "job", "ON_TERM='touch warned' srun ./task job & echo $! >srun; wait; true")
    c.read("job.n1", 60)
    with stopped(c, "n1"):
        wait_until("srun's handler", 60, lambda: "signalfd" in c.run("ls", "-l", "/proc/%d/fd" % int(c.read("srun"))).out)
        os.kill(int(c.read("srun")), signal.SIGTERM)
        c.read("warned", 60)
        signal_step(c, "job.n1", signal.SIGKILL)
    wait_gone(c, job)
    equal([state.split()[0] for state in records(c, "job", "State")], ["COMPLETED", "COMPLETED", "CANCELLED"], "the records")


@test(sizes="ci full", prolog=False)
def test_srun_dies_before_script(t):
    """The step daemon notices only when the script has ended too. The second script leaves its srun behind."""
    c = cluster(t, nodes=1, KillWait="60")
    c.script(TASK, "task")
    for name, last_words, step in ("killed", "kill -9 $!; wait", "CANCELLED|0:9"), ("left", "true", "COMPLETED|0:0"):
        job = submit(c, name, "srun ./task %s & until [ -e %s.go ]; do sleep 0.2; done; %s" % (name, name, last_words))
        daemon = int(c.read(name + ".n1", 60).split()[0])
        os.kill(daemon, signal.SIGSTOP)
        c.script("", name + ".go")
        c.wait_logged("n1", "job %s run 1: terminating" % job)
        os.kill(daemon, signal.SIGCONT)
        wait_gone(c, job)
        equal(re.sub(" by [0-9]+", "", records(c, name)[2]), step, "the step whose srun is " + name)
