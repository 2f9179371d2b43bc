"""No work is done twice and no record is lost: epilogs, absent agents, backlogs and repeated submissions."""
import concurrent.futures
import os
import signal

import step_records
from harness import USER, check, equal, local, test, wait_until

SHORT_TIMEOUT = {"SlurmdTimeout": "6", "MusterHeartbeat": "1", "KillWait": "2"}


def rows(c, job, fields, *words):
    return c.run("sacct", "-n", "-P", "-j", job, "-o", fields, *words).ok().out.splitlines()


def gated(c, name, then, *words):
    """Submits a job that counts its starts in NAME.runs, waits for the file `gate`, and runs THEN."""
    script = "echo >>{0}.runs; until [ -e gate ]; do sleep 0.1; done; echo >{0}.done; {1}".format(name, then)
    return c.sbatch("--mem", "50", "-J", name, "--wrap", script, *words, user=USER)


def wait_script_ends(c, node, count):
    def ends():
        return [name for _, _, names in os.walk(os.path.join(c.dir, "spool", node)) for name in names if name == "step_batch.end"]
    wait_until("the end of the scripts", 30, lambda: len(ends()) == count)


@test()
def test_step_check_finds_faults(_):
    listing = "\n".join(["1|COMPLETED|1|sbatch x", "1.batch|RUNNING|1.batch|", "2|COMPLETED|2|sbatch x", "3|COMPLETED|3|salloc",
                         "3.1|COMPLETED|3.1|", "4|RUNNING|4|sbatch x", "4.batch|RUNNING|4.batch|"])
    equal(list(step_records.faults(listing)),
          ["step 1.batch is RUNNING, but its job is COMPLETED", "job 2 has no batch step", "job 3 has no step 0"], "the planted faults")


@test(sizes="ci full")
def test_epilog_keeps_batch_records(t):
    c = t.cluster(controllers=1, nodes=1, settings={"Epilog": "/bin/true"})
    jobs = [c.sbatch("--mem", "50", "--wrap", "sleep %s" % t.draw.choice((0, 0, 1.5)), user=USER) for _ in range(16)]
    c.wait_ended(*jobs)
    doomed = [c.sbatch("--mem", "50", "--wrap", "sleep 600", user=USER) for _ in range(4)]
    wait_until("the batch steps", 30, lambda: all("%d.batch|RUNNING" % job in rows(c, job, "JobID,State") for job in doomed))
    c.run("scancel", *doomed).ok()
    c.wait_ended(*doomed)
    for job in jobs + doomed:
        step = rows(c, job, "JobID,State,MaxRSS")[-1].split("|")
        equal(step[:2], ["%d.batch" % job, "COMPLETED" if job in jobs else "CANCELLED"], "the batch step")
        check(step[2], "the batch step of job %d has no MaxRSS", job)
    equal(c.run("squeue", "-s", "-h").ok().out, "", "steps in squeue")


@test(sizes="ci full")
def test_finished_while_agent_down(t):
    c = t.cluster(controllers=1, nodes=1, settings=SHORT_TIMEOUT)
    good, bad = gated(c, "good", "exit 0"), gated(c, "bad", "exit 3")
    kept = gated(c, "kept", "exit 0", "--no-requeue")
    unfinished = gated(c, "unfinished", '[ -n "$SLURM_RESTART_COUNT" ] || sleep 600')
    child = c.sbatch("--mem", "50", "-d", "afterok:%d" % good, "--wrap", "true", user=USER)
    jobs = (good, bad, kept, unfinished)
    wait_until("the batch steps", 30, lambda: all("%d.batch|RUNNING" % job in rows(c, job, "JobID,State") for job in jobs))
    started = rows(c, good, "Eligible,Start,NodeList,AllocCPUS", "-X")
    c.kill("n1")
    wait_until("the node failure", 60, lambda: [c.states(job)[job][0] for job in jobs] == ["PENDING", "PENDING", "NODE_FAIL", "PENDING"])
    equal(rows(c, kept, "JobID,State"), ["%d|NODE_FAIL" % kept, "%d.batch|CANCELLED" % kept], "the steps of a lost node")
    position = "@%d" % c.check_equal()[0]
    then = {words: rows(c, "%d,%d" % (bad, kept), "JobID,State,ExitCode,Start,End", *words) for words in ((), ("-D",))}
    c.script("", "gate")
    wait_script_ends(c, "n1", 3)
    c.start("n1")
    wait_until("the late result", 60, lambda: c.states(kept)[kept][0] == "COMPLETED")
    ended = c.wait_ended(child, *jobs)
    equal([ended[job][:2] for job in (good, bad, unfinished, child)],
          [("COMPLETED", "0:0"), ("FAILED", "3:0")] + [("COMPLETED", "0:0")] * 2, "results")
    equal([len(c.read(name + ".runs")) for name in ("good", "bad", "kept", "unfinished")], [1, 1, 1, 2], "starts of each script")
    equal(rows(c, bad, "JobID,State,ExitCode", "-D"), ["%d|FAILED|3:0" % bad, "%d.batch|FAILED|3:0" % bad], "all records of the job")
    equal(rows(c, good, "Eligible,Start,NodeList,AllocCPUS", "-X"), started, "the run that counts")
    for words, answer in then.items():
        equal(rows(c, "%d,%d" % (bad, kept), "JobID,State,ExitCode,Start,End", "--at", position, *words), answer, "the past, %s" % (words,))


@test(sizes="ci full")
def test_step_backlog(t):
    """More step records than fit into one log entry pile up while the controller is down."""
    c = t.cluster(controllers=1, nodes=1)
    job = gated(c, "many", "for i in $(seq 40); do srun true %s || exit; done" % ("x" * 12000))
    c.read("many.runs", 30)
    c.stop("c1")
    c.script("", "gate")
    wait_script_ends(c, "n1", 1)
    c.start("c1")
    c.leader()
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    lines = rows(c, job, "State,SubmitLine")[2:]
    equal([line[:9] for line in lines], ["COMPLETED"] * 40, "the steps")
    check(sum(map(len, lines)) > 256 << 10, "the records are too small for this test")


@test()
def test_step_limit(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MaxStepCount": "2"})
    job = c.sbatch("-o", "out", "--wrap", "srun true; srun sleep 1.5; srun true", user=USER)
    equal(c.wait_ended(job)[job][0], "FAILED", "the job")
    check("Step limit reached for this job" in c.read("out"), "the third srun said %r", c.read("out"))
    equal(rows(c, job, "JobID"), ["%d%s" % (job, step) for step in ("", ".batch", ".0", ".1")], "the records")


@test(sizes="ci full")
def test_submission_token(t):
    c = t.cluster(nodes=1, settings={"MessageTimeout": "3"})
    words = ("-H", "--token", "nightly run", "--wrap", "true")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first, = set(pool.map(lambda _: c.sbatch(*words, user=USER), range(6)))
    check(c.sbatch(*words) != first, "two users share a token")
    c.run("sbatch", "--token", "nightly run", "--wrap", "false", user=USER).refused("job %d" % first, "different script")
    c.run("sbatch", "--token", "", "--wrap", "true").refused("--token")
    c.run("sbatch", "--token", "refused", "-p", "absent", "--wrap", "true").refused("partition")
    c.sbatch("-H", "--token", "refused", "--wrap", "true")

    retried = ("-H", "-J", "retried", "--token", "retried", "--wrap", "true")
    for name in c.controllers():
        local.signal_daemon(c.c, name, signal.SIGSTOP)
    try:
        c.run("sbatch", *retried).refused("outcome is unknown", "same --token")
        c.run("sbatch", "-H", "--wrap", "true").refused("outcome is unknown", "squeue")
    finally:
        for name in c.controllers():
            local.signal_daemon(c.c, name, signal.SIGCONT)
    job = wait_until("the retry", 30, lambda: c.run("sbatch", "--parsable", *retried).out)
    equal(c.run("squeue", "-h", "-n", "retried", "-o", "%i").ok().out, job, "the jobs of the retried submission")

    for name in c.controllers():
        c.stop(name)
    for name in c.controllers():
        c.start(name)
    c.leader(60)
    equal(c.sbatch(*words, user=USER), first, "the job of the token after a restart")
