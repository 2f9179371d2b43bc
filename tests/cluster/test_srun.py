"""srun as an ordinary user's scripts call it, on two nodes."""
import os
import re
import subprocess

from harness import USER, check, equal, test, wait_until


def sh(c, line):
    return c.run("sh", "-ec", line, user=USER)


def said(c, line):
    return sorted(sh(c, line).ok().out.splitlines())


@test()
def test_srun_files(t):
    """One file for all nodes loses nothing; labels in files; one task's output; /dev/stdout."""
    c = t.cluster(controllers=1, nodes=2)
    both = "sh -c 'echo out; echo err >&2'"
    equal(said(c, "echo old >one; srun -Q -N2 -n4 -l -o one %s; cat one" % both), ["%d: %s" % (k, w) for k in range(4) for w in ("err", "out")], "one file")
    equal(said(c, "srun -Q -N2 -l -J x -o t%%t -e %%x.%%s %s; grep . t0 t1 x.0" % both), ["t0:0: out", "t1:1: out", "x.0:0: err", "x.0:1: err"], "files")
    equal(said(c, "echo a >in; echo b >more; srun -N2 -i in -o more --open-mode=append cat; cat more"), ["a", "a", "b"], "from a file to another's end")
    equal(said(c, "srun -N2 -n3 -o 1 printenv SLURM_PROCID"), ["1"], "one task's output")
    equal(said(c, "echo a | srun sh -c 'cat /dev/stdin >/dev/stdout'"), ["a"], "streams by their names")
    screen = c.run("script", "-qec", "bash -mc 'srun sleep 0.2 & wait $!; echo code $?'", "/dev/null", stdin="typed\n").out
    check("code 0" in screen, "in the background of a terminal: %r", screen)
    sh(c, "srun -o /no/such true").refused("Could not open stdout file")


@test()
def test_srun_full_disk(t):
    """Output is lost only while the disk is full. srun says so, and the job fails."""
    c = t.cluster(controllers=1, nodes=1)
    small = os.path.join(c.home, "small")
    os.mkdir(small)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", small], check=True)
    t.before_down.append(lambda: subprocess.run(["umount", "--lazy", small], check=True))
    sh(c, "cat /dev/zero >small/filler").refused("No space left")
    task = "echo lost; until grep -q space errors; do sleep 0.1; done; rm small/filler; echo kept"
    equal(said(c, "srun -o small/out sh -c '%s' 2>errors || cat small/out" % task), ["kept"], "the output")
    equal(c.wait_ended(1)[1][:2], ("FAILED", "1:0"), "the job")


@test(sizes="ci full")
def test_steps_take_nodes_in_turn(t):
    """The expected nodes are those of Slurm 24.11."""
    c = t.cluster(controllers=1, nodes=3)

    def nodes_of(*steps, before=""):
        lines = ["srun --overlap %s printenv SLURM_STEP_NODELIST | uniq" % options for options in steps]
        return c.run("salloc", "-N3", "sh", "-c", before + "\n".join(lines), user=USER).ok().out.split()

    one = "-N1 -n1"
    equal(nodes_of(*[one] * 4), ["n1", "n2", "n3", "n1"], "successive steps")
    equal(nodes_of(one + " -w n2", one, one, one + " -r0"), ["n2", "n3", "n1", "n1"], "steps that name their node")
    for count, expected in ((1, ["n2", "n3", "n2"]), (3, ["n1", "n2", "n3"])):
        busy = "srun -N{0} -n{0} sh -c 'touch up{0}; sleep 600' >/dev/null 2>&1 & until [ -e up{0} ]; do sleep 0.1; done; trap 'kill $!; wait' EXIT; "
        equal(nodes_of(*[one] * 3, before=busy.format(count)), expected, "steps beside one on %d nodes" % count)


@test(sizes="ci full")
def test_squeue_in_job_lists_extern_step(t):
    c = t.cluster(controllers=1, nodes=1, settings={"PrologFlags": "Contain"})
    job = c.sbatch("--wrap", "sleep 600", user=USER)
    squeue = ["squeue", "-hs", "-o", "%j"]
    wait_until("the job's steps", 60, lambda: c.run(*squeue).ok().out.split() == ["batch", "extern"])
    equal(c.run(*squeue, user=USER, env={"SLURM_JOB_ID": str(job)}).ok().out.split(), ["batch", "extern"], "the steps as the job sees them")
    c.run("scancel", job).ok()
    c.wait_ended(job)


def step_of(c, job, columns):
    """The accounts of the job's first step, once it has ended."""
    def ended():
        row = c.run("sacct", "-nP", "-j", "%s.0" % job, "-o", "State," + columns).ok().out.splitlines()[-1].split("|")
        return row if row[0] != "RUNNING" else None
    c.wait_ended(int(job))
    return wait_until("the step's end", 30, ended)


@test(sizes="ci full", host="pids")  # The kernel's log names processes by their IDs on the host.
def test_srun_ends(t):
    """A step on several nodes tells why it ended, whom the kernel killed, and after a cancel its last words and what it used."""
    c = t.cluster(controllers=1, nodes=2)
    eat = "import time; x = b'x' * (20 << 20); time.sleep(0.7); x *= 20"
    done = c.run("srun", "-N2", "--ntasks-per-node=2", "--mem=80", "sh", "-c", 'echo $SLURM_JOB_ID; [ $SLURM_PROCID != 3 ] || python3 -c "%s"; true' % eat, user=USER)
    job = done.refused("oom_kill").out.split()[0]
    equal(step_of(c, job, "ExitCode"), ["OUT_OF_MEMORY", "0:125"], "a child over its memory")
    trail = c.run("scontrol", "show", "job", job, "--trail").ok().out
    if c.run("dmesg").code == 0:
        check(re.search(r"python3\[[0-9]+\] of task 3 on n2 was", trail), "the trail is %r", trail)
    else:
        t.skip_part("the kernel's log cannot be read")
    task = c.script("#!/bin/sh\ntrap 'trap \"\" TERM; sleep 0.3; echo saved; exit 1' TERM\ntouch up$SLURM_PROCID\nwhile :; do sleep 1; done\n")
    job = c.sbatch("-N2", "-o", "last", "--wrap", "srun %s; true" % task, user=USER)
    c.read("up0", 60), c.read("up1", 60)
    c.run("scancel", job).ok()
    state, rss = step_of(c, job, "MaxRSS")
    check(state == "FAILED" and rss, "the step whose tasks exited with 1 is %s and used %r", state, rss)
    equal(c.read("last").count("saved"), 2, "last words")


@test(sizes="ci full")
def test_srun_shapes(t):
    """Steps that take less than their job has, of nodes, tasks and GPUs."""
    c = t.cluster(controllers=1, nodes=2, cpus=4, gpus=2)
    rows = (("", "n1:0,1 n1:0,1 n2:0,1 n2:0,1"), ("-N1", "n1:0,1 n1:0,1"), ("--ntasks-per-node=1", "n1:0,1 n2:0,1"),
            ("-n1 --gpus=1", "n1:0"), ("-n2 -m block --gpus=3", "n1:0,1 n2:0"), ("-n3 --gpus-per-task=1", "n1:0 n1:1 n2:0"),
            ("-n1 --gres=none", "n1:"), ("-n1 --gpus=3", ""), ("-n2 -x ./first", "n2:0,1 n2:0,1"), ("-m arbitrary -w n2,n1,n2", "n1:0,1 n2:0,1 n2:0,1"))
    c.script("n1\n", "first")
    task = c.script("#!/bin/sh\necho $SLURMD_NODENAME:$CUDA_VISIBLE_DEVICES\n", "task")
    job = c.sbatch("-N2", "--ntasks-per-node=2", "--gpus=4", "-m", "plane=2", "-o", "out", "-e", "err", "--wrap",
                   "".join("echo $(srun %s %s | sort)\n" % (words, task) for words, _ in rows), user=USER)
    check("gres/gpu=4" in step_of(c, job, "AllocTRES")[1], "the GPUs of all nodes are not in the accounts")
    equal(c.read("out").splitlines(), [want for _, want in rows], "the steps (%s)" % c.read("err"))
    c.script("#!/bin/sh\necho $SLURM_STEP_GPUS; touch at$SLURM_STEP_ID; until [ -e at0 -a -e at1 ]; do sleep 0.1; done\n", "meet")
    equal(said(c, "salloc -N1 -n2 --gpus-per-task=1 sh -c 'srun -n1 --exact ./meet & srun -n1 --exact ./meet; wait'"), ["0", "1"], "GPUs side by side")
    sh(c, "salloc sh -c 'srun sh -c \"echo; sleep 0.3\" | { read a; srun --immediate=50 true; }'").ok()


def limited(c, job_words, step_words, name):
    job = c.sbatch("-N2", job_words, "-o", "/dev/null", "--wrap", "srun %s sh -c 'touch %s$SLURM_PROCID; sleep 600'; true" % (step_words, name), user=USER)
    c.read(name + "0", 60), c.read(name + "1", 60)
    return job


@test()
def test_srun_update(t):
    """A step's own limit is shown, and changed by its owner."""
    c = t.cluster(controllers=1, nodes=2)
    job = limited(c, "-t30", "-t5", "up")
    c.run("scontrol", "update", "StepId=%d.0" % job, "TimeLimit=9", user="daemon").refused()
    c.run("scontrol", "update", "StepId=%d.1" % job, "TimeLimit=9", user=USER).refused("Invalid job id")
    c.run("scontrol", "update", "StepId=%d" % job, "TimeLimit+=2", user=USER).ok()
    wait_until("the new limit", 30, lambda: "TimeLimit=00:07:00" in c.run("scontrol", "show", "step").ok().out)
    c.run("scancel", job).ok()


@test(sizes="full", seconds=300)
def test_srun_limits(t):
    """Limits of steps and of jobs run out as they were last set, whatever happened to the other one."""
    c = t.cluster(controllers=1, nodes=2, cpus=4)
    longer = limited(c, "-t1", "", "longer")
    c.run("scontrol", "update", "JobId=%d" % longer, "TimeLimit=9").ok()
    c.run("scontrol", "suspend", longer).ok()
    c.run("scontrol", "resume", longer).ok()
    own, cut, whole = limited(c, "-t8", "-t1", "own"), limited(c, "-t8", "", "cut"), limited(c, "-t1", "", "whole")
    c.run("scontrol", "update", "JobId=%d" % own, "TimeLimit=9").ok()
    c.run("scontrol", "update", "StepId=%d.0" % cut, "TimeLimit=1").ok()
    c.wait_ended(own, cut, whole, seconds=150)
    for job, expected in ((own, "TIMEOUT"), (cut, "TIMEOUT"), (whole, "CANCELLED")):
        state, rss = step_of(c, job, "MaxRSS")
        check(state == expected and rss, "the step of job %d is %s and used %r", job, state, rss)
    equal(c.states(longer)[longer][0], "RUNNING", "the job that was given more time")
    c.run("scancel", longer).ok()


@test()
def test_srun_surroundings(t):
    """What the configuration says of tasks; TMPDIR; a program in the working directory."""
    c = t.cluster(controllers=1, nodes=1, settings={"PropagatePrioProcess": "1", "MaxTasksPerNode": "3", "JobAcctGatherFrequency": "task=0"})
    equal(said(c, "SLURM_PRIO_PROCESS=-5 nice -n 19 srun nice"), ["19"], "how nice a task is")
    sh(c, "srun -O -n4 true").refused("MaxTasksPerNode")
    c.script("#!/bin/sh\nls -d $TMPDIR\n", "mine")
    equal(said(c, "TMPDIR=$PWD/new srun mine; TMPDIR=/no/such srun mine"), ["/tmp", c.home + "/new"], "TMPDIR")
    # After 1.2 s a sample is overdue, so the step daemon sleeps only if it has taken it.
    c.script("import mmap, os, time\nx = mmap.mmap(-1, 1 << 30); print(os.environ['SLURM_JOB_ID']); time.sleep(1.2)\n"
             "while ') S ' not in open('/proc/%d/stat' % os.getppid()).read(): time.sleep(0.05)\n", "wide.py")
    for words, seen in (("", False), ("--acctg-freq=task=1", True)):
        size = step_of(c, said(c, "srun %s python3 wide.py" % words)[0], "MaxVMSize")[1]
        equal(float(size[:-1]) * 1024 ** "KMG".index(size[-1]) >= 1 << 20, seen, "whether address space was sampled (%s)" % size)
