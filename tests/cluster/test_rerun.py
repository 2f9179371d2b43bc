"""muster rerun: the failed tasks of an array run again, and the jobs that depend on the array wait for them."""
import concurrent.futures
import pathlib
import re

import rest
from harness import USER, check, equal, local, test, wait_until
from openapi_check import Document
from rest import MUSTER

# Tasks 2 and 4 fail until the file "fixed" exists, and then wait for the file "go".
SCRIPT = """echo $SLURM_ARRAY_TASK_ID >>ran
case $SLURM_ARRAY_TASK_ID in 2|4) [ -e fixed ] || exit 1; until [ -e go ]; do sleep 0.1; done;; esac"""


def queue(c, job):
    return sorted(c.run("squeue", "-h", "-r", "-j", job, "-t", "PD,R,CG", "-o", "%i %r").out.splitlines())


def results(c, job):
    return dict(line.split("|") for line in c.run("sacct", "-nPX", "-j", job, "-o", "JobID,State").ok().out.splitlines())


def check_refusals(c):
    plain = c.sbatch("-H", "--wrap", "true", user=USER)
    held = c.sbatch("-H", "-a", "1-3", "--wrap", "true", user=USER)
    c.run("muster", "rerun", plain, user=USER).refused("no array %d" % plain)
    c.run("muster", "rerun", held, user=USER).refused("3 of its tasks are in the queue", "muster wait %d" % held)
    c.run("scancel", plain, held).ok()
    c.run("muster", "rerun", held, user=USER).refused("No task of array %d has failed" % held)
    c.run("muster", "rerun", "12_3").refused("12_3")
    c.run("muster", "rerun").refused("usage: muster rerun ARRAY")


def check_cancelled_task(c):
    """A job that needs all tasks must not start on the success of the failed ones alone."""
    array = c.sbatch("-H", "-a", "1-2", "--wrap", "false", user=USER)
    needs_all = c.sbatch("-d", "afterok:%d" % array, "--wrap", "true", user=USER)
    c.run("scancel", "%d_2" % array).ok()
    c.run("scontrol", "release", array).ok()
    wait_until("the end of the array", 60, lambda: not queue(c, array))
    done = c.run("muster", "rerun", array, user=USER)
    check(done.code == 1 and "Job %d does not wait" % needs_all in done.out and "cancelled tasks" in done.out, "the report: %s", done.out)
    equal(queue(c, needs_all), ["%d DependencyNeverSatisfied" % needs_all], "the job that needs the cancelled task")
    c.run("scancel", needs_all).ok()


@test(sizes="ci full", prolog=False)
def test_rerun(t):
    c = t.cluster(controllers=1, nodes=2, web=True, settings={"MinJobAge": "2"})
    check_refusals(c)
    array = c.sbatch("-H", "-a", "1-5%2", "--mem=10", "--wrap", SCRIPT, user=USER)

    def dependent(dependency, *options, user=USER):
        return c.sbatch("-d", dependency % array, "--mem=10", *options, "--wrap", "true", user=user)
    whole, one_task, foreign = dependent("afterok:%d"), dependent("afterok:%d_4"), dependent("afterok:%d", user=None)
    pairs, cleanup = dependent("aftercorr:%d", "-a", "1-5"), dependent("afterany:%d", "-H")
    c.run("scontrol", "release", array).ok()
    stuck = ["%d_%d DependencyNeverSatisfied" % (pairs, task) for task in (2, 4)]
    wait_until("the end of the array", 60, lambda: not queue(c, array) and queue(c, pairs) == stuck)
    wait_until("the first failed task to be purged", 60, lambda: c.run("scontrol", "show", "job", "%d_2" % array).code)
    pathlib.Path(c.home, "fixed").touch()

    c.run("muster", "rerun", array, user="games", cwd="/tmp").refused("owner")
    done = c.run("muster", "rerun", array, user=USER)
    again = int(re.search(r"%d_\[2,4\] were submitted again as array (\d+)" % array, done.out)[1])
    check(done.code == 1 and "Job %d does not wait" % foreign in done.out, "another user's job is not reported: %s", done.out)
    client = rest.Client(local.web_url(c.c), rest.token_of(c))
    reply = Document(client).check_reply("POST", MUSTER + "rerun/{job_id}", client.request("POST", MUSTER + "rerun/%d" % array)).ok()
    equal((reply["array"], reply["complete"]), (again, True), "a second rerun, by root")
    equal(client.get(MUSTER + "job/%d?group" % array).ok()["rerun_as"], again, "the rerun that the page names")
    c.run("scontrol", "release", cleanup).ok()
    for job in (whole, one_task, foreign, cleanup):
        equal(queue(c, job), ["%d Dependency" % job], "a dependent job during the rerun")
    equal(queue(c, pairs), ["%d_%d Dependency" % (pairs, task) for task in (2, 4)], "the corresponding tasks during the rerun")
    check("ArrayTaskThrottle=2" in c.run("scontrol", "show", "job", again).ok().out, "the limit of running tasks is lost")

    pathlib.Path(c.home, "go").touch()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    for job in (again, whole, one_task, foreign, cleanup, pairs):
        equal(set(results(c, job).values()), {"COMPLETED"}, "the results of job %d" % job)
    equal(sorted(c.read("ran").split()), list("1223445"), "the tasks that ran")
    check_cancelled_task(c)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)


def failed_array(c, *options):
    array = c.sbatch("--mem=10", *options, user=USER)
    wait_until("the end of the array", 60, lambda: not queue(c, array))
    return array


def rerun(c, array):
    return int(re.search(r"again as array (\d+)", c.run("muster", "rerun", array, user=USER).ok().out)[1])


@test(sizes="ci full", prolog=False)
def test_rerun_sees_original_array(t):
    """So does the rerun of a rerun. The site's programs get the real ID, because a user can forge the other."""
    prolog, seen = pathlib.Path(t.dir, "prolog"), pathlib.Path(t.dir, "seen")
    prolog.write_text("#!/bin/sh\necho $SLURM_ARRAY_JOB_ID >>%s\n" % seen)
    prolog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=1, settings={"Prolog": str(prolog)})
    show = "echo $SLURM_ARRAY_JOB_ID $SLURM_ARRAY_TASK_COUNT $SLURM_ARRAY_TASK_MIN $SLURM_ARRAY_TASK_MAX $SLURM_ARRAY_TASK_STEP"
    script = "%s; srun sh -c '%s'; [ $SLURM_ARRAY_TASK_ID != 3 ]" % (show, show)
    first = last = failed_array(c, "-a", "1-5:2", "-o", "%%A.%4A_%a", "--open-mode=append", "--wrap", script)
    for _ in range(2):
        last = rerun(c, last)
        wait_until("the end of the rerun", 60, lambda: not queue(c, last))
    equal(c.read("%%A.%04d_3" % first).splitlines()[-6:], ["%d 3 1 5 2" % first] * 6, "what three runs and their steps saw")
    equal(seen.read_text().split()[-1], str(last), "the array that the Prolog saw")


@test(sizes="ci full", prolog=False)
def test_rerun_once(t):
    c = t.cluster(controllers=1, nodes=1)
    array = failed_array(c, "-a", "1-2", "--wrap", "false")
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    cancelled = set()
    for _ in range(3):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            arrays = set(pool.map(lambda _: rerun(c, array), range(8)))
        check(len(arrays) == 1 and not arrays & cancelled, "simultaneous reruns made %s, after the cancelled %s", arrays, cancelled)
        c.run("scancel", *arrays).ok()
        cancelled |= arrays


@test(sizes="ci full", prolog=False)
def test_rerun_dependencies(t):
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": "jobs"})
    array = c.sbatch("-H", "-a", "1-2", "-J", "one", "-d", "singleton", "--mem=10", "--wrap", "false", user=USER)
    killed = c.sbatch("-d", "afterok:%d" % array, "--kill-on-invalid-dep=yes", "--wrap", "true", user=USER)
    namesake = c.sbatch("-d", "afterok:%d" % array, "-J", "one", "--wrap", "true", user=USER)
    c.run("scontrol", "release", array).ok()
    wait_until("the end of the array", 60, lambda: not queue(c, array) and not queue(c, killed))
    c.run("muster", "rerun", array, user=USER).refused("singleton", "JobId=%d JobName=" % namesake)
    c.run("scancel", namesake).ok()

    earlier = c.sbatch("-H", "-J", "one", "--wrap", "true", user=USER)
    done = c.run("muster", "rerun", array, user=USER)
    again = int(re.search(r"again as array (\d+)", done.out)[1])
    equal(queue(c, again), ["%d_%d Dependency" % (again, task) for task in (1, 2)], "the rerun behind a job of its name")
    check(done.code == 1 and "Job %d was cancelled" % killed in done.out and "--dependency=afterok:%d" % again in done.out
          and "Job %d " % namesake not in done.out and "PrivateData" in done.out, "the report: %s", done.out)
    check("PrivateData" not in c.run("muster", "rerun", array).out, "root is told of hidden jobs")
    c.run("scancel", again, earlier).ok()
