"""Options of Slurm 25.05 and later whose effect takes more than a row of tests/compat/additions to show."""
import pathlib

from harness import USER, check, equal, test, wait_until

# Its child goes on only when the task's first process has been reaped. $1 is the exit status, and $2 starts the child.
LEAVES_CHILD = """#!/bin/sh
$2 sh -c "while test -d /proc/$$; do sleep 0.05; done; sleep 0.3; echo child" &
exit $1
"""
PRINTS_SIGNALS = """#!/usr/bin/python3 -uIS
import signal
awaited, last = {signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}, None
signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
print("up")
while last != signal.SIGUSR2:
    last = signal.sigwait(awaited)
    print(last.name[3:])
"""


@test(sizes="ci full", prolog=False)
def test_wait_for_children(t):
    c = t.cluster(controllers=1, nodes=2, gpus=0)
    script = c.script(LEAVES_CHILD)
    srun = ("srun", "-Q", "--wait-for-children")
    for starter in "env", "setsid":
        ran = c.run(*srun, "-N2", "-n4", script, 3, starter, user=USER)
        equal((ran.code, ran.out), (3, "child\n" * 4), "tasks whose children were started with " + starter)
    c.run("srun", "sh", "-c", "sleep 900 &").ok()
    equal(c.run(*srun, "-K", "sh", "-c", "sleep 900 & exit 3").code, 3, "a task that fails under --kill-on-bad-exit")

    # Task 0 ends by itself. The child of task 1 keeps the step alive, and gets the signal of a cancellation.
    epilog = c.script("#!/bin/sh\necho $SLURM_PROCID >>%s/ended\n" % c.home, "epilog")
    task = c.script("#!/bin/sh\ntest $SLURM_PROCID = 1 || exit 0\n"
                    "(trap 'echo TERM >>child; exit' TERM; echo up >child; sleep 900 & wait) &\n", "task")
    job = c.sbatch("-N1", "-n2", "--wrap", "srun --wait-for-children --task-epilog=%s %s" % (epilog, task))
    c.wait_text("child", "up", 60)
    c.wait_text("ended", "0", 60)
    equal(c.read("ended"), "0\n", "the tasks that have ended")
    c.run("scancel", job).ok()
    c.wait_text("child", "TERM", 60)
    c.wait_ended(job)


@test(sizes="ci full", prolog=False)
def test_ignore_signals(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    task = c.script(PRINTS_SIGNALS)
    # Pending signals are delivered in the order of their numbers, so USR2 comes last.
    driver = (': >out; srun "$@" >out & until test -s out; do sleep 0.1; done; '
              "for s in HUP USR1 USR2; do kill -$s $!; done; wait $! && cat out")
    for ignored, seen in ("hup,10", "up USR2"), ("SIGHUP", "up USR1 USR2"):
        ran = c.run("bash", "-c", driver, "-", "--ignore-signals=" + ignored, task).ok()
        equal(ran.out.split(), seen.split(), "the task's signals with " + ignored)
    for bad in "KILL", "NOSUCH":
        c.run("srun", "--ignore-signals=INT," + bad, "true").refused("--ignore-signals", bad)


@test(prolog=False)
def test_files_of_each_run(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    job = c.sbatch("-o", "run.%r", "-e", "err.%S", "--wrap",
                   'srun -o step.%2r true; echo $SLURM_JOB_SLUID; test -n "$SLURM_RESTART_COUNT" || sleep 900', user=USER)
    c.wait_text("run.0", "\n", 60)
    c.run("scontrol", "requeue", job).ok()
    wait_until("the requeue", 60, lambda: c.run("squeue", "-hj", job, "-o%T").out == "PENDING\n")
    c.run("scontrol", "update", "JobId=%d" % job, "StartTime=now").ok()
    c.wait_text("run.1", "\n", 60)
    c.wait_ended(job)
    sluids = c.run("sacct", "-nPXD", "-j", job, "-o", "SLUID").ok().out.split()
    equal([c.read(name).strip() for name in ("run.0", "run.1")], sluids, "the SLUID in the output of each run")
    equal(sorted(path.name for path in pathlib.Path(c.home).glob("[ers]*.*")),
          ["err." + sluid for sluid in sluids] + ["run.0", "run.1", "step.00", "step.01"], "the files")
    equal(c.run("sacct", "-nPXD", "-j", job, "--expand-patterns", "-o", "StdOut").ok().out.split(),
          [c.home + "/run.0", c.home + "/run.1"], "the files that sacct names")
    check("StdErr=%s/err.%s\n" % (c.home, sluids[1]) in c.run("scontrol", "show", "job", job).out, "scontrol names another file")
