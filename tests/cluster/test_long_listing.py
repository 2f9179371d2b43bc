"""Long lists are printed in parts, and their shortcuts change no result."""
import json
import subprocess

from harness import check, equal, local, test, wait_until

JOBS = 1500  # more than one page of the controller's answer


@test(sizes="ci full", build="plain", prolog=False)
def test_interrupted_listing_names_its_error(t):
    """YAML that is only cut off would pass for a shorter queue."""
    c = t.cluster(controllers=1, nodes=1, settings={"MessageTimeout": "2"})
    path = "/directory" * 100
    for _ in range(JOBS):
        c.sbatch("-H", "--comment", path, "-D", path, "-o", path, "-e", path, "-i", path, "--wrap", "true")
    with subprocess.Popen(["squeue", "--yaml"], env=local.environment(c.c), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as squeue:
        text = squeue.stdout.read(100)
        c.kill("c1")
        text += squeue.stdout.read()
    c.start("c1")
    equal(squeue.returncode, 1, "the exit code")
    check(0 < text.count(b" job_id: ") < JOBS, "the listing was not interrupted")
    check(b"description:" in text.rpartition(b"\nerrors:")[2], "the listing ends without an error: %s", text[-300:])


@test(sizes="ci full", build="plain", prolog=False)
def test_listed_job_equals_the_job_alone(t):
    """A listing reuses the members of the job before, and scontrol prints it in batches."""
    c = t.cluster(controllers=1, nodes=1)
    options = [[], ["-t5", "--comment=a"], ["-t5", "--comment=b", "--exclusive"], ["--comment=b", "--nice=3"], [], ["--profile=task"]]
    jobs = [c.sbatch("-H", *words, "--wrap", "true") for words in options]
    c.run("muster", "bench", "submit", "-c", 4, "-n", 300).ok()
    for command, alone in ((["squeue", "--json"], ["-j"]), (["scontrol", "--json", "show", "job"], [])):
        listed = json.loads(c.run(*command).ok().out)["jobs"]
        equal([job["job_id"] for job in listed], list(range(int(jobs[0]), int(jobs[0]) + len(jobs) + 300)), "the listed jobs")
        for job in listed[:len(jobs)] + listed[-1:]:
            equal(job, json.loads(c.run(*command, *alone, job["job_id"]).ok().out)["jobs"][0], "job %d" % job["job_id"])


@test(sizes="ci full", build="plain", prolog=False)
def test_events_of_a_job_survive_the_controllers_filter(t):
    """With --node the controller leaves out no entry. A small job ID would be found in nearly every entry by chance."""
    c = t.cluster(controllers=1, nodes=2, settings={"FirstJobId": "5000000"})
    parent = c.sbatch("-H", "-wn1", "--wrap", "false")
    child = c.sbatch("-wn1", "-d", "afterok:%s" % parent, "--kill-on-invalid-dep=yes", "--wrap", "true")
    array = c.sbatch("-H", "-wn1", "-a1-6%1", "--wrap", "srun true")
    het = c.sbatch("-H", "-wn1", ":", "-wn1", "--wrap", "true")
    c.run("scontrol", "update", "jobid=%s" % child, "comment=changed").ok()
    c.run("scancel", "%s_[4-5]" % array, het).ok()
    c.run("scontrol", "release", "%s,%s" % (parent, array)).ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    last = c.run("muster", "events", "--from", "@1").ok().out.splitlines()[-1].partition(".")[0]
    for job in (parent, child, array, "%s_2" % array, "%s_4" % array, het, "%s+1" % het):
        filtered, whole = (c.run("muster", "events", "--job", job, "--to", last, *more).ok().out for more in ([], ["--node", "n2"]))
        check("(final)" in filtered, "job %s has no end: %s", job, filtered)
        equal(filtered.splitlines(), [line for line in whole.splitlines() if " n2" not in line], "the events of %s" % job)
