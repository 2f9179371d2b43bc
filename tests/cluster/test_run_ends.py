"""A run's record is true whichever node hears first, and wherever its agent dies."""
import itertools
import pathlib
import time

import inject
from harness import USER, check, equal, local, test, wait_until
from outcomes import checks, testbed
from outcomes.case import COMPLETED
from outcomes.checks import Run
from test_progress import REPORT, causes, release, until

KILLED_STEPS = {"batch": "CANCELLED", "0": "CANCELLED"}
# Time for a node to do what it must not. A slow host can make a test miss a fault, but never fail.
CHANCE_SEC = 4


def start(t, nodes=1, prolog=None, **settings):
    """The agent of n1 dies where arm_kill() says."""
    c = t.cluster(controllers=1, nodes=nodes, cpus=8, gpus=0, settings=settings, start=False)
    testbed.install_scripts(c)
    if prolog:
        c.c["set"]["Prolog"] = c.script("#!/bin/sh\ncd %s\n%s\n" % (c.home, prolog), "prolog")
    inject.preload(c, "n1", "kill_at_record", MUSTER_KILL_AT_RECORD=c.dir + "/writes-left")
    local.up(c.c)
    return c


def arm_kill(c, writes):
    """Lets n1 write so many records, and kills it at the next. The returned file exists until then."""
    counter = pathlib.Path(c.dir, "writes-left.new")
    counter.write_bytes(bytes(writes))
    return counter.rename(counter.with_suffix(""))


def submit_ranks(c, name, script, *options):
    for rank in range(2):
        testbed.make_pipe(c, name, rank)
    return c.sbatch("-J", name, "-N2", *options, "--wrap", script, user=USER)


def records(c):
    return checks.parse_records(c.run("sacct", "-a", "-D", "-n", "-P", "-S", "1970-01-01", "-o", checks.FIELDS).ok().out)


def queue_state(c, job):
    return c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%T").ok().out.strip()


def wait_run_over(c, job):
    wait_until("the end of the run of job %d" % job, 90, lambda: queue_state(c, job) not in ("RUNNING", "COMPLETING"))


def update(c, job, setting):
    c.run("scontrol", "update", "JobId=%d" % job, setting).ok()


def time_out_with_late_first_node(c):
    """Returns the records."""
    with inject.paused(c, "n1"):
        jobs = {"plain": submit_ranks(c, "plain", "srun ./rank.sh", "-t60"),
                "echo": submit_ranks(c, "echo", "srun ./rank.sh; echo done", "-t60")}
        wait_until("the job on n2", 60, pathlib.Path(c.dir, "spool/n2/job_%d_1" % jobs["echo"]).exists)
        time.sleep(CHANCE_SEC)
    successor = c.sbatch("-J", "successor", "-d", "afterok:%d" % jobs["echo"], "--kill-on-invalid-dep=yes", "--wrap", "true", user=USER)
    for name, job in jobs.items():
        c.wait_text("journal", name + " ready")
        update(c, job, "EndTime=now+3")
    c.wait_ended(successor, *jobs.values())
    c.wait_idle()
    return dict(records(c))


@test(sizes="ci full", build="plain", prolog=False)
def test_timeout_with_late_first_node(t):
    timed_out = [Run("TIMEOUT", KILLED_STEPS)]
    equal(time_out_with_late_first_node(start(t, nodes=2)),
          {"plain": timed_out, "echo": timed_out, "successor": [Run("CANCELLED", {})]}, "the records")


@test(sizes="ci full", build="plain", prolog=False)
def test_first_node_hears_last(t):
    c = start(t, nodes=2, PreemptType="preempt/partition_prio", PreemptMode="CANCEL")
    c.run("scontrol", "create", "PartitionName=high", "Nodes=ALL", "PriorityTier=9").ok()
    ends = {"CANCELLED": lambda job: c.run("scancel", job).ok(),
            "REQUEUED": lambda job: c.run("scontrol", "requeuehold", job).ok(),
            "PREEMPTED": lambda job: c.sbatch("-p", "high", "-N2", "--exclusive", "--wrap", "true")}
    for state, end in ends.items():
        job = submit_ranks(c, state, "srun ./rank.sh", "--requeue")
        c.wait_text("journal", state + " ready")
        with inject.paused(c, "n1"):
            end(job)
            wait_until("the order to end", 60, lambda: queue_state(c, job) == "COMPLETING")
            time.sleep(CHANCE_SEC)
        wait_run_over(c, job)
    c.wait_idle()
    equal([records(c)[state][0] for state in ends], [Run(state, KILLED_STEPS) for state in ends], "the first runs")


@test(sizes="ci full", build="plain", prolog=False)
def test_first_agent_is_away_at_the_end(t):
    c = start(t, nodes=2)
    job = submit_ranks(c, "job", "srun ./rank.sh")
    c.wait_text("journal", "job ready")
    c.stop("n1")
    c.run("scancel", job).ok()
    wait_until("the end of the script", 60, pathlib.Path(c.dir, "spool/n1/job_%d_1/step_batch.end" % job).exists)
    c.start("n1")
    wait_run_over(c, job)
    c.wait_idle()
    equal(records(c)["job"], [Run("CANCELLED", KILLED_STEPS)], "the record")


@test(sizes="ci full", build="plain", prolog=False)
def test_controller_prolog_behind_older_jobs(t):
    """A node is told of 16 such programs at a time. Those of older jobs push out one that has begun."""
    c = t.cluster(controllers=1, nodes=1, cpus=32, gpus=0, settings={"DefMemPerCPU": "16"}, start=False)
    testbed.install_scripts(c)
    program = "#!/bin/sh\ncd %s\necho $$ >>began.$SLURM_JOB_ID; %s\n" % (c.home, until("go.$SLURM_JOB_NAME"))
    c.c["set"]["PrologSlurmctld"] = c.script(program, "prolog")
    local.up(c.c)
    older = [c.sbatch("-H", "-J", "older", "--wrap", "true", user=USER) for _ in range(17)]
    job = c.sbatch("-J", "newer", "--wrap", "true", user=USER)
    c.read("began.%d" % job, 60)
    c.run("scontrol", "release", ",".join(map(str, older[1:]))).ok()
    for other in older[1:]:
        c.read("began.%d" % other, 60)
    release(c, "go.newer")
    time.sleep(CHANCE_SEC)
    c.run("scontrol", "release", older[0]).ok()
    c.read("began.%d" % older[0], 60)
    release(c, "go.older")
    c.wait_ended(job, *older)
    equal(len(c.read("began.%d" % job).split()), 1, "the runs of PrologSlurmctld")


@test(sizes="ci full", build="plain", prolog=False)
def test_limit_raised_during_prolog(t):
    """No other job runs, because any later order would tell the node the limit again."""
    c = start(t, prolog="touch in-prolog; " + until("go"))
    job = c.sbatch("-J", "job", "-t1", "--wrap", "sleep %d" % (60 + CHANCE_SEC), user=USER)
    c.read("in-prolog", 60)
    update(c, job, "TimeLimit=60")
    time.sleep(CHANCE_SEC)
    release(c, "go")
    wait_run_over(c, job)
    equal(records(c)["job"], [Run(COMPLETED, {"batch": COMPLETED})], "the record")


@test(sizes="ci full", build="plain", prolog=False)
def test_deadline_without_controller(t):
    """The job runs on, and times out when a controller is back."""
    c = start(t, nodes=2)
    script = "(sleep %d; touch overtime) & srun ./rank.sh; echo done" % (60 + CHANCE_SEC)
    job = submit_ranks(c, "job", script, "-t1")
    c.wait_text("journal", "job ready")
    c.kill("c1")
    c.read("overtime", 75)
    c.start("c1")
    wait_run_over(c, job)
    equal(records(c)["job"], [Run("TIMEOUT", KILLED_STEPS)], "the record")


@test(sizes="ci full", build="plain", prolog=False)
def test_failed_prolog_survives_kills(t):
    """Kills the agent at each write that follows the failure of the Prolog."""
    c = start(t, prolog="echo began >>prolog.$SLURM_JOB_ID; %s; exit 1" % until("go.$SLURM_JOB_ID"))
    prologs = []
    for writes in itertools.count():
        job = c.sbatch("--wrap", "touch ran", user=USER)
        c.read("prolog.%d" % job, 60)
        counter = arm_kill(c, writes)
        release(c, "go.%d" % job)
        wait_run_over(c, job)
        check(not pathlib.Path(c.home, "ran").exists(), "the job ran after a failed Prolog, with a kill after %d writes", writes)
        equal(c.run("sinfo", "-h", "-o", "%T").ok().out.strip(), "drained", "the node, with a kill after %d writes" % writes)
        prologs.append(c.read("prolog.%d" % job))
        c.run("scancel", job).ok()
        if counter.exists():
            break
        c.run("scontrol", "update", "NodeName=n1", "State=RESUME").ok()
    check(writes > 0, "the agent was never killed")
    equal(set(prologs), {"began\n"}, "the runs of each Prolog")


@test(sizes="ci full", build="plain", prolog=False)
def test_pause_survives_kill(t):
    """The agent dies just before it stores the pause. A job without a pause shows when the limit has passed."""
    c = start(t)
    job = c.sbatch("--wrap", "; ".join(["touch began", until("go"), REPORT % "pause 60", "sleep 900"]), user=USER)
    c.read("began", 60)
    time.sleep(CHANCE_SEC)  # The writes that belong to the start.
    counter = arm_kill(c, 0)
    release(c, "go")
    wait_until("the kill", 60, lambda: not counter.exists())
    silent = c.sbatch("--wrap", "touch silent; sleep 900", user=USER)
    c.read("silent", 60)
    update(c, job, "IdleOutput=0:02")
    update(c, silent, "IdleOutput=0:05")
    wait_until("the hang of the other job", 90, lambda: causes(c, silent)[0] == "hang")
    equal(causes(c, job), ["none"], "the runs of the job with the pause")
    c.run("scancel", job, silent).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_step_survives_kill_at_its_start(t):
    """The agent has chosen the step's resources, and dies before its step daemon exists."""
    c = t.cluster(controllers=1, nodes=1, cpus=8, gpus=0, start=False)
    inject.preload(c, "n1", "kill_at_record", MUSTER_KILL_AT_RECORD=c.dir + "/writes-left", MUSTER_KILL_AT_NAME="step_0.order")
    local.up(c.c)
    counter = arm_kill(c, 0)
    job = c.sbatch("--wrap", "srun sh -c 'echo ran >>runs'", user=USER)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    check(not counter.exists(), "the agent was never killed")
    equal(c.read("runs"), "ran\n", "the runs of the task")
