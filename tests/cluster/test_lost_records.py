"""A job that is purged as soon as it has finished still has its record and its result."""
import concurrent.futures
import os
import pathlib
import signal

from harness import check, equal, local, test, wait_until
from marked_jobs import Job
from stored_clusters import special_case, start_agent, stored_cluster
from test_generations import spawn
from test_upgrade import wait_upgraded

MIN_JOB_AGE = 2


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


def without_record(c, jobs):
    lines = c.run("sacct", "-nP", "-S", "2023-01-01", "-o", "JobIDRaw,State,ExitCode").ok().out.split()
    return sorted(job for job in jobs if job + "|FAILED|3:0" not in lines or job + ".batch|FAILED|3:0" not in lines)


@test(sizes="ci full", prolog=False)
def test_dropped_records_come_back(t):
    """Release 0.5.0 lost the record of a job that one event both finished and purged."""
    tasks, dropped = [str(job) for job in range(2, 32)], "7"
    c = stored_cluster(t, special_case("dropped-records"), nodes=2, settings={"MinJobAge": str(MIN_JOB_AGE)})
    c.run("muster", "verify", c.dir + "/state/c1").refused("job records are missing: 4,")
    c.start("c1")
    c.wait_logged("c1", "Job records restored from the log: 4.")
    equal(without_record(c, tasks), [], "the jobs without a record after the upgrade")
    check("FAILED" in c.run("muster", "why", dropped).ok().out, "muster why does not show the job's end")
    check("FAILED" in c.run("scontrol", "show", "job", dropped, "--trail").ok().out, "the trail lacks the job's end")
    check("FAILED (final)" in c.run("muster", "events", dropped).ok().out, "the release's events lack the job's end")
    wait_upgraded(c)
    start_agent(c, "n1")
    Job(c, "successor", "-w", "n1", "-d", "afternotok:" + dropped).completes_once()
    check("every finished job has its record" in c.run("muster", "replay").ok().out, "the records are not verified")
