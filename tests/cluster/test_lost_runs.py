"""A run starts at most once, whatever the node has lost of its spool."""
import glob
import os
import shutil
import time

from harness import check, equal, local, test, wait_until
from marked_jobs import Job


def spool(c, pattern, node="n1"):
    found = glob.glob(os.path.join(c.dir, "spool", node, pattern))
    check(found, "the spool has no %s", pattern)
    return found


def remove(paths):
    for path in paths:
        (shutil.rmtree if os.path.isdir(path) else os.unlink)(path)


def rewrite(paths, change):
    for path in paths:
        with open(path, "rb") as file:
            data = file.read()
        with open(path, "wb") as file:
            file.write(change(data))


DAMAGE = {
    "clean": lambda c: local.describe(c.c, "n1").update(words=["-c"]),
    "empty_record": lambda c: rewrite(spool(c, "job_*/attempt"), lambda data: b""),
    "flipped_bit": lambda c: rewrite(spool(c, "job_*/attempt"), lambda data: data.replace(b"/job_", b"/kob_")),
    "torn_order": lambda c: rewrite(spool(c, "job_*/step_batch.order"), lambda data: data[:-1]),
    "empty_order": lambda c: rewrite(spool(c, "job_*/step_batch.order"), lambda data: b""),
    "no_step_files": lambda c: remove(spool(c, "job_*/step_*")),
    "no_spool": lambda c: remove(spool(c, "*")),
}


def start_agent(c):
    local.save(c.c)
    c.start("n1")
    local.describe(c.c, "n1").pop("words", None)


@test(sizes="ci full", prolog=False)
def test_damaged_spool(t):
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    for name, damage in DAMAGE.items():
        once, ended, requeued = Job(c, name + "-once", "--no-requeue"), Job(c, name + "-ended", "--no-requeue"), Job(c, name + "-requeued")
        c.kill("n1")
        ended.let_finish()
        wait_until("the end of the script", 30, lambda: os.path.exists("%s/spool/n1/job_%d_1/step_batch.end" % (c.dir, ended.id)))
        assigned = Job(c, name + "-assigned", "--no-requeue", wait=False)
        wait_until("its allocation", 30, lambda: c.states(assigned.id)[assigned.id][0] == "RUNNING")
        damage(c)
        start_agent(c)
        requeued.wait_started(2)
        check(not requeued.first_run_is_alive(), "%s: two runs at once", name)
        wait_until("the end of the lost run", 30, lambda: not once.first_run_is_alive())
        once.expect(["NODE_FAIL"], [0])
        equal(c.run("sacct", "-XnP", "-o", "FailedNode", "-j", once.id).ok().out, "n1\n", "FailedNode")
        ended.expect(["NODE_FAIL"], [0])
        requeued.expect(["NODE_FAIL", "COMPLETED"], [0, 1])
        assigned.completes_once()


@test(sizes="ci full", prolog=False)
def test_second_node_loses_everything(t):
    """The job ends as NODE_FAIL, and not as FAILED by the death of its tasks."""
    c = t.cluster(controllers=1, nodes=2)
    job = c.sbatch("-N2", "--mem=16", "--no-requeue", "--wrap", "srun -K sh -c 'echo >> $SLURMD_NODENAME; exec sleep 300'")
    c.read("n2", 30)
    c.kill("n2")
    remove(spool(c, "*", "n2") + glob.glob(c.c["run"] + "/ledger.n2"))
    c.start("n2")
    equal(c.wait_ended(job)[job][0], "NODE_FAIL", "state")
    equal(c.run("sacct", "-XnP", "-o", "FailedNode", "-j", job).ok().out, "n2\n", "FailedNode")
    Job(c, "next", "-wn2").completes_once()


@test(sizes="ci full", prolog=False)
def test_script_fails_before_the_lost_run_is_reported(t):
    c = t.cluster(controllers=1, nodes=2)
    job = c.sbatch("-N2", "--mem=16", "--no-requeue", "--wrap", "srun -K sh -c 'echo $$ > $SLURMD_NODENAME; exec sleep 300'")
    task = wait_until("the task on n2", 30, lambda: int(c.read("n2", 30)))
    c.kill("n2")
    os.kill(task, 9)
    wait_until("the script's end", 30, lambda: c.run("squeue", "-h", "-j", job, "-o", "%t").out == "CG\n")
    remove(spool(c, "job_*", "n2"))
    c.start("n2")
    wait_until("the job's end", 60, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.run("sacct", "-XnP", "-o", "State,FailedNode", "-j", job).ok().out, "NODE_FAIL|n2\n", "the record")
    Job(c, "next", "-wn2").completes_once()


@test(prolog=False)
def test_ledger_alone_is_lost(t):
    c = t.cluster(controllers=1, nodes=1)
    job = Job(c, "job")
    c.kill("n1")
    rewrite(spool(c, "ledger") + [c.c["run"] + "/ledger.n1"], lambda data: data[:-1])
    c.start("n1")
    job.completes_once()


@test(sizes="full", prolog=False, seconds=300)
def test_crashes_while_jobs_start(t):
    """The agent is killed at random moments of a stream of short jobs, and sometimes loses its spool."""
    c = t.cluster(controllers=1, nodes=1, cpus=8)
    c.sbatch("--array=1-400", "--mem=16", "--no-requeue", "-o", "/dev/null", "--wrap", "echo $SLURM_ARRAY_TASK_ID >> starts; sleep 0.1")
    while c.run("squeue", "-h", "-t", "PD").ok().out:
        time.sleep(t.draw.uniform(0, 0.5))
        c.kill("n1")
        for path in glob.glob(c.dir + "/spool/n1/*") if t.draw.random() < 0.5 else ():
            os.rename(path, "%s/lost-%d" % (t.dir, t.draw.getrandbits(64)))
        c.start("n1")
    wait_until("the end of the array", 60, lambda: not c.run("squeue", "-h").ok().out)
    states = dict(line.split("_", 1)[1].split("|") for line in c.run("sacct", "-XnP", "-o", "JobID,State").ok().out.split())
    starts = c.read("starts").split()
    equal(len(starts), len(set(starts)), "the number of starts")
    equal(set(states.values()), {"COMPLETED", "NODE_FAIL"}, "the states")
    check(all(task in starts for task in states if states[task] == "COMPLETED"), "a task completed without running")
