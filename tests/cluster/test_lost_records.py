"""A job that is purged as soon as it has finished still has its record and its result."""
import concurrent.futures
import glob
import os
import pathlib
import signal
import time

import release_build
from harness import Skip, check, equal, local, test, wait_until
from marked_jobs import Job
from test_generations import spawn

MIN_JOB_AGE, TASKS = 2, 30


@test(sizes="ci full", prolog=False)
def test_wait_for_a_purged_job(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MinJobAge": str(MIN_JOB_AGE), "MessageTimeout": "60"})
    waiting = {code: spawn(t, c, "sbatch%d" % code, "sbatch", "-WH", "--wrap", "exit %d" % code) for code in (0, 7)}
    for child in waiting.values():
        child.send_signal(signal.SIGSTOP)
    c.kill("c1")  # The commands must ask again.
    c.start("c1")
    c.run("scontrol", "release", "1,2").ok()
    wait_until("the purge", 60, lambda: not c.run("squeue", "-h", "-t", "all").ok().out)
    for code, child in waiting.items():
        child.send_signal(signal.SIGCONT)
        equal(child.wait(60), code, "the exit code of sbatch --wait")


@test(build="plain", prolog=False)
def test_parent_purged_during_submission(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MinJobAge": str(MIN_JOB_AGE), "MessageTimeout": "120"}, start=False)
    stall = pathlib.Path(c.home, "no-pieces")
    c.c["controllers"]["c1"].update(build=os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster"),
                                    env={"MUSTER_FAULT_NO_PIECES": str(stall)})
    local.up(c.c)
    parent = c.sbatch("-H", "--wrap", "true")
    stall.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        submission = pool.submit(c.sbatch, "-d", "afterok:%d" % parent, c.script("#!/bin/sh\n" + "# padding\n" * 30000))
        wait_until("the admission", 60, lambda: stall.stat().st_size)
        c.run("scontrol", "release", parent).ok()
        wait_until("the purge", 60, lambda: not c.run("squeue", "-h", "-t", "all").ok().out, 0.2)
        stall.unlink()
    child = submission.result()
    c.wait_ended(child)
    equal({job: row[0] for job, row in c.states().items()}, {parent: "COMPLETED", child: "COMPLETED"}, "the jobs")


def fail_array(c, node, other):
    """At feature version 6, tasks that fail at once on NODE stay COMPLETING until their siblings have run on OTHER.

    One event then finishes and purges them. Returns the job IDs of all tasks."""
    blocker = Job(c, "blocker-" + other, "--exclusive", "-w", other)
    array = c.sbatch("-a", "1-%d" % TASKS, "--mem=16", "-o", "task-%A-%j", "--wrap", "exit 3")
    since = {}

    def is_overdue():
        completing = c.run("squeue", "-h", "-t", "CG", "-o", "%A").ok().out.split()
        return any(time.monotonic() - since.setdefault(job, time.monotonic()) > MIN_JOB_AGE + 1 for job in completing)
    wait_until("tasks that stay COMPLETING on " + node, 60, is_overdue, 0.5)
    blocker.let_finish()
    wait_until("the purge of all tasks", 120, lambda: not c.run("squeue", "-h", "-t", "all").ok().out, 0.5)
    jobs = {path.rpartition("-")[2] for path in glob.glob("%s/task-%d-*" % (c.home, array))}
    equal(len(jobs), TASKS, "the tasks that ran")
    return jobs


def without_record(c, jobs):
    lines = c.run("sacct", "-nP", "-o", "JobIDRaw,State,ExitCode").ok().out.split()
    return sorted(job for job in jobs if job + "|FAILED|3:0" not in lines or job + ".batch|FAILED|3:0" not in lines)


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_dropped_records_come_back(t):
    if not release_build.available():
        raise Skip("the releases are not in this repository")
    settings = {"MinJobAge": str(MIN_JOB_AGE), "JobCompType": "jobcomp/filetxt", "JobCompLoc": t.dir + "/completions"}
    c = t.cluster(controllers=1, nodes=2, cpus=4, settings=settings, start=False)
    for name in ("c1", "n1", "n2"):
        local.describe(c.c, name)["build"] = release_build.build("0.5.0")
    local.up(c.c)
    dropped = without_record(c, fail_array(c, "n1", "n2"))
    check(dropped, "the release dropped no record")
    t.say("the release dropped %d of %d records", len(dropped), TASKS)
    c.stop("c1")
    c.run("muster", "verify", c.dir + "/state/c1").refused("job records are missing: %d," % len(dropped))

    del local.describe(c.c, "c1")["build"]
    local.save(c.c)
    c.start("c1")
    c.wait_logged("c1", "Job records restored from the log: %d." % len(dropped))
    equal(without_record(c, dropped), [], "the jobs without a record after the upgrade")
    check("FAILED" in c.run("muster", "why", dropped[0]).ok().out, "muster why does not show the job's end")
    check("FAILED" in c.run("scontrol", "show", "job", dropped[0], "--trail").ok().out, "the trail lacks the job's end")
    check("FAILED (final)" in c.run("muster", "events", dropped[0]).ok().out, "the release's events lack the job's end")
    Job(c, "successor", "-d", "afternotok:" + dropped[0]).completes_once()

    jobs = fail_array(c, "n2", "n1")
    equal(without_record(c, jobs), [], "the new jobs without a record")
    for job in jobs:
        c.wait_text(t.dir + "/completions", "JobId=%s " % job)
    check("every finished job has its record" in c.run("muster", "replay").ok().out, "the records are not verified")
