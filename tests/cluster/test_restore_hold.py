"""After a restore or recovery, the jobs that may already have run are held until one command releases them."""
import os
import re
import shutil

from harness import USER, check, equal, test, wait_until
from marked_jobs import Job
from test_generations import backup, lengthen_log, put_back, state

REASON = "held after a restore: it may already have run"


def reasons(c):
    listed = "".join(c.run("squeue", "-h", which, "-o", "%j|%r").ok().out for which in ("--states=pending", "--name=service"))
    return dict(line.split("|") for line in listed.splitlines())


def wait_ended(c, *jobs):
    wait_until("the end of the jobs", 60, lambda: not set(map(str, jobs)) & set(c.run("squeue", "-ho", "%F").ok().out.split()))


def restore(c, path):
    """Returns the command that the restore names."""
    c.kill("c1")
    shutil.rmtree(state(c))
    said = c.run("muster", "restore", path, state(c), "--name", "c1").ok().out
    c.start("c1")
    return re.search(r"`(scontrol .*?)`", said)[1].split()


@test(prolog=False)
def test_restore_holds_jobs(t):
    """Every kind of job that was unfinished in the backup has run since. A new job shows that the scheduler works meanwhile."""
    c = t.cluster(controllers=1, nodes=1, cpus=8, settings={"ScronParameters": "enable", "AuthInfo": "cred_expire=1"})
    c.run("scontrol", "update", "PartitionName=debug", "AllowServices=YES").ok()

    def submit(name, *options):
        return c.sbatch("-J", name, "--mem=16", "-o", name + ".log", *options, "--wrap", "echo ran", user=USER)

    survivor, running = Job(c, "survivor"), Job(c, "running", "-c7")
    jobs = [submit("plain"), submit("array", "-a1-2", "-o", "array%a.log"), submit("het", ":", "-J", "het", "--mem=16"),
            submit("dependent", f"--dependency=afterany:{running.id}")]
    kept = submit("kept")
    submit("user", "-H")
    c.run("scontrol", "hold", submit("admin", "-H")).ok()
    c.sbatch("-J", "service", "--replicas=1", "--begin=now+1day", "--mem=16", "--wrap", "true", user=USER)
    c.run("scrontab", "-", stdin="#SCRON -J cron --mem=16\n@yearly true\n").ok()
    saved = backup(c, "backup")
    running.completes_once()
    wait_ended(c, *jobs, kept)
    outputs = ["plain.log", "array1.log", "array2.log", "het.log", "dependent.log"]

    release = restore(c, saved)
    Job(c, "new").completes_once()
    held = dict.fromkeys(("running", "plain", "array", "het", "dependent", "kept", "service", "cron"), REASON)
    others = {"user": "JobHeldUser", "admin": "JobHeldAdmin"}
    wait_until("the requeue of the job that has ended", 60, lambda: "running" in reasons(c))
    equal(reasons(c), {**held, **others}, "the reasons after the restore")
    check(REASON in c.run("muster", "why", jobs[0]).ok().out, "muster why does not give the reason")
    c.stop("c1")
    c.start("c1")
    c.run(*release, user=USER).refused("only an operator")
    c.run("scontrol", "update", f"jobid={jobs[0]}", "comment=looked at").ok()
    c.run("scontrol", "hold", kept).ok()
    Job(c, "newer").completes_once()
    equal([c.read(name) for name in outputs], ["ran\n"] * len(outputs), "the output before the release")
    equal(len(running.starts()), 1, "the starts of the job that has ended")

    c.run(*release).ok()
    running.expect(["NODE_FAIL", "COMPLETED"], [0, 1])
    wait_ended(c, *jobs)
    equal([c.read(name) for name in outputs], ["ran\nran\n"] * len(outputs), "the output after the release")
    equal(reasons(c), {**others, "kept": "JobHeldAdmin", "service": "BeginTime", "cron": "BeginTime"}, "the reasons after the release")
    # The survivor keeps its mark until its node has responded to the restarted controller.
    wait_until("a release that finds no job", 60, lambda: c.run(*release).ok().out == "Released 0 restored jobs\n")
    survivor.completes_once()
    c.check_history()


def run_after_copy(c):
    """Runs a job, and puts back a copy of the state in which it is still pending. Returns the job."""
    copy = os.path.join(c.dir, "copy")
    job = Job(c, "job", "--begin=now+8", wait=False)
    c.stop("c1")
    shutil.copytree(state(c), copy)
    c.start("c1")
    lengthen_log(c, 30)
    job.completes_once()
    c.stop("c1")
    put_back(c, copy)
    return job


def check_held_until_released(c, job):
    Job(c, "new").completes_once()
    equal((reasons(c), len(job.starts())), ({"job": REASON}, 1), "the job's reason and starts")
    c.run("scontrol", "release", "restored").ok()
    job.expect(["COMPLETED"], [0, 0])
    equal(c.read("job.out"), "job done\n" * 2, "the output")


@test(sizes="ci full", prolog=False)
def test_recovery_holds_jobs(t):
    c = t.cluster(controllers=1, nodes=1)
    job = run_after_copy(c)
    said = c.run("muster", "controller", "recover", state(c), "--i-have-lost-the-others").ok().out
    check("scontrol release restored" in said, "the recovery says %s", said)
    c.start("c1")
    equal(reasons(c), {"job": REASON}, "the controller's first answer")
    check_held_until_released(c, job)


@test(sizes="ci full", prolog=False)
def test_old_copy_holds_jobs(t):
    c = t.cluster(controllers=1, nodes=1)
    job = run_after_copy(c)
    c.start("c1")
    check_held_until_released(c, job)
