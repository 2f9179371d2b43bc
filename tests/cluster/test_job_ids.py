"""Job IDs that wrap at MaxJobId: every command tells the jobs that share an ID apart."""
import json
import os

from harness import USER, check, equal, test, wait_until


def sacct(c, *words):
    return c.run("sacct", "-anP", *words).ok().out.splitlines()


def wait_purged(c):
    wait_until("only the held job is left", 60, lambda: c.run("squeue", "-h", "-tall", "-o%j").ok().out.split() == ["held"])


@test(prolog=False)
def test_job_ids_wrap(t):
    c = t.cluster(controllers=1, nodes=1, settings={"FirstJobId": "10", "MaxJobId": "15", "MinJobAge": "2"})
    equal(c.sbatch("-J", "first", "--wrap", "srun -J old-step true; exit 3"), 10, "the first ID")
    c.sbatch("-J", "held", "-H", "--wrap", "true")
    c.run("scancel", c.sbatch("-J", "cancelled", "-H", "--wrap", "true")).ok()
    equal(c.sbatch("-J", "old-array", "-a", "1-3", "--wrap", "true"), 13, "the array's ID")
    wait_purged(c)

    equal(c.sbatch("-J", "second", "-W", "-o", "second.out", "--wrap", "srun -J new-step printenv SLURM_JOB_ID", user=USER),
          10, "the next ID")
    equal(c.read(os.path.join(c.home, "second.out")), "10\n", "the output")
    equal(c.sbatch("-J", "cancelled-too", "-H", "--wrap", "true"), 12, "the ID after the one in use")
    c.run("scancel", 12).ok()
    equal(c.run("srun", "-J", "no-array", "printenv", "SLURM_JOB_ID").ok().out, "13\n", "srun's job")
    wait_purged(c)
    c.run("sacctmgr", "-i", "modify", "job", "jobid=12", "set", "comment=edited").ok()
    for name in c.controllers():
        c.stop(name)
        c.start(name)

    equal(sacct(c, "-j10", "-ojobname,state"), ["second|COMPLETED", "batch|COMPLETED", "new-step|COMPLETED"], "the latest job")
    equal(sacct(c, "-Dj10", "-ojobname"), ["first", "batch", "old-step", "second", "batch", "new-step"], "both jobs")
    equal(len(set(sacct(c, "-DXj10", "-osluid"))), 2, "their SLUIDs")
    equal(sacct(c, "-Dj12", "-ojobname,comment"), ["cancelled|", "cancelled-too|edited"], "jobs that never ran")
    equal(sacct(c, "-Xj13", "-ojobname"), ["no-array"], "the job with a former array's ID")
    equal(sacct(c, "-DXj13", "-ojobid"), ["13_1", "13_2", "13_3", "13"], "that job and the array")
    equal(sacct(c, "-X", "-Snow-1hour", "--name=first,second", "-ojobid,jobname"), ["10|first", "10|second"], "a listing by time")
    events = c.run("muster", "events", "10", user=USER).ok().out
    check("second" in events and "first" not in events and "old-step" not in events, "the job's events:\n%s", events)
    life = c.run("muster", "why", "10", "--verbose").ok().out
    check("submitted by " + USER in life and "root" not in life, "the job's history:\n%s", life)

    # The dependency is on the second job 10, and the tasks get IDs below their array's.
    equal(c.sbatch("-J", "new-array", "-d", "afterok:10", "-a", "1-4", "-W", "--wrap", "true"), 14, "the array's ID")
    equal(sacct(c, "-Xj14", "-ojobid,jobidraw"), ["14_1|15", "14_2|10", "14_3|12", "14_4|14"], "its tasks")
    equal(sacct(c, "-DXj10", "-ojobname"), ["first", "second", "new-array"], "three jobs")

    def what_if(*words):
        return json.loads(c.run("muster", "whatif", "--from", "@1", "--json", *words).ok().out)

    equal(what_if()["moved"], 0, "the runs that move in a what-if without a change")
    unwrapped = what_if("--set", "MaxJobId=1000")
    equal((unwrapped["what_if"]["starts"], unwrapped["assumed"]), (10, 0), "runs, and runs of unknown length, without the wrap")
