"""A node is lost under jobs: who asked for it goes on without, and another node switches it off."""
import os
from concurrent.futures import ThreadPoolExecutor

from harness import USER, check, equal, test, wait_until


@test(sizes="ci full")
def test_lost_and_fenced(t):
    fence, gate = os.path.join(t.dir, "fence"), os.path.join(t.dir, "gate")
    with open(fence, "w") as f:
        f.write('#!/bin/sh\necho "$1 by $SLURMD_NODENAME" >>%s/c/home/fenced\nuntil [ -e %s ]; do sleep 0.1; done\n' % (t.dir, gate))
    os.chmod(fence, 0o755)
    c = t.cluster(controllers=1, nodes=3, settings={"KillWait": "2", "SlurmdTimeout": "9", "MusterHeartbeat": "1", "ReturnToService": "2",
                                                   "FenceProgram": fence})
    tough = c.sbatch("-N3", "--no-kill", "--mem", "200", "-o", "tough", "--wrap",
                     "srun sh -c 'touch on.$SLURMD_NODENAME; sleep 300'; srun -N2 -n2 printenv SLURMD_NODENAME >after", user=USER)
    twin = c.sbatch("-x", "n1", "--no-requeue", "--mem", "16", "-o", "/dev/null", "--wrap", '[ -n "$SLURM_RESTART_COUNT" ] || { touch twin; sleep 300; }', user=USER)
    for name in ("on.n1", "on.n2", "on.n3", "twin"):
        c.read(name, 30)
    c.run("scontrol", "update", "jobid=%d" % twin, "requeue=1").ok()  # Its node does not freeze it.
    c.kill("n2")
    equal(wait_until("FenceProgram", 60, lambda: c.read("fenced", 60)), "n2 by n1\n", "who is fenced")
    wait_until("the twin's reason", 20, lambda: c.run("squeue", "-h", "-j", twin, "-o", "%r").out == "Cleaning\n")
    open(gate, "w").close()
    rows = c.wait_ended(tough, twin)
    equal([rows[j][0] for j in (tough, twin)], ["COMPLETED"] * 2, "the ends")
    equal(sorted(c.read("after").split()), ["n1", "n3"], "the nodes of a later step")
    check("CPUAlloc=0 " in c.run("scontrol", "show", "node", "n2").ok().out, "the fenced node holds something")
    c.start("n2")
    c.wait_idle()
    equal(c.read("fenced"), "n2 by n1\n", "how often it was fenced")


@test(sizes="ci full", prolog=False)
def test_step_outlives_lost_node(t):
    """With --no-kill on the job and on the step, the other tasks go on, although the lost node never ends its part."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "1", "SlurmdTimeout": "9", "MusterHeartbeat": "1"})
    task = "touch on.$SLURMD_NODENAME; until [ -e go.$SLURMD_NODENAME ]; do sleep 0.1; done; echo $SLURMD_NODENAME finished"
    job = c.sbatch("-N2", "--no-kill", "--mem=50", "-o", "out", "--wrap", "srun --no-kill sh -c '%s'; echo exit $?" % task, user=USER)
    for name in ("on.n1", "on.n2"):
        c.read(name, 30)
    c.kill("n2")
    wait_until("srun's notice", 60, lambda: "srun: error: Node failure on n2" in c.read("out"))
    open(os.path.join(c.home, "go.n1"), "w").close()
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    equal(c.read("out"), "srun: error: Node failure on n2\nn1 finished\nexit 1\n", "the output")
    c.start("n2")
    c.wait_idle()


@test(sizes="ci full", prolog=False)
def test_allocation_outlives_first_node(t):
    """One first node is set down, and the next one dies. Step IDs go on, and salloc's status is the job's."""
    c = t.cluster(controllers=1, nodes=3, settings={"KillWait": "1", "SlurmdTimeout": "9", "MusterHeartbeat": "1"})
    script = """step() { srun -N1 -n1 sh -c 'echo $SLURM_STEP_ID $SLURMD_NODENAME' || exit; }
        recorded() { until sacct -n -j $SLURM_JOB_ID.$1 -o jobid,state | grep -q "[.]$1 *COMPLETED"; do sleep 0.1; done; }
        step; recorded 0
        scontrol update nodename=n1 state=down reason=test
        step; recorded 1
        echo $SLURM_JOB_ID >job
        until [ "$(squeue -h -j $SLURM_JOB_ID -o %N)" = n3 ]; do sleep 0.2; done
        step; exit 3"""
    with ThreadPoolExecutor() as pool:
        salloc = pool.submit(c.run, "salloc", "-N3", "--no-kill", "--mem=50", "bash", "-c", script)
        job = int(wait_until("the second step", 30, lambda: c.read("job", 30)))
        c.kill("n2")
        done = salloc.result()
    equal((done.code, done.out), (3, "0 n1\n1 n2\n2 n3\n"), "the steps, with the messages %r" % done.err)
    equal(done.err.count("salloc: error: Node failure on n1\n"), 1, "the notices in %r" % done.err)
    equal(c.wait_ended(job)[job][0], "FAILED", "the job")
    c.start("n2")


@test(prolog=False)
def test_node_fail_while_completing(t):
    """sacct shows the run's final state already while the job's other node has not confirmed its end."""
    c = t.cluster(controllers=1, gpus=0)
    job = c.sbatch("-N2", "--requeue", "-o", "out", "--wrap", "sleep 600")
    c.read("out", 60)
    c.stop("n1")
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=test").ok()
    equal(c.run("squeue", "-h", "-o", "%T").ok().out, "COMPLETING\n", "the job in squeue")
    equal(c.run("sacct", "-XDnP", "-o", "State,FailedNode").ok().out, "NODE_FAIL|n2\n", "its run in sacct")
    c.start("n1")
    c.run("scancel", job).ok()
    c.wait_ended(job)
