"""Muster's own verbs take a job's name in place of its ID."""
import json
import re

from harness import USER, check, equal, test, wait_until


@test()
def test_job_names(t):
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt"})

    def meant(name, **more):
        link = c.run("muster", "web", "--url=http://localhost", name, **more).ok().out
        return int(link.partition("/job/")[2].partition("?")[0])

    ended = [c.sbatch("-J", "train", "--wrap", "echo " + word) for word in ("first", "second")]
    other_case = c.sbatch("-J", "Train", "--wrap", "true")
    c.wait_ended(*ended, other_case)
    foreign = c.sbatch("-J", "train", "-H", "--wrap", "true", user=USER)
    equal((meant("train"), meant("Train"), meant("train", user=USER)), (ended[1], other_case, foreign), "each user's latest job")
    equal(c.run("muster", "logs", "train").ok().out, "second\n", "the output")
    c.run("muster", "capture", "train", "by-name").ok()

    earlier = re.search(r"@\d+", c.run("muster", "events", "--job", foreign).ok().out)[0]
    first = c.sbatch("-J", "train", "-H", "-t10", "--exclusive", "--wrap", "echo runs; sleep 600")
    equal(meant("train"), first, "a pending job beside ended ones")
    check("Job %d " % ended[1] in c.run("muster", "why", "train", "--at", earlier).ok().out, "--at does not apply to the name")
    second = c.sbatch("-J", "train", "-H", "--wrap", "true")
    c.run("muster", "why", "train").refused("names several of your jobs", "%d, %d" % (first, second))
    c.run("scontrol", "release", first).ok()
    c.wait_text("slurm-%d.out" % first, "runs")
    equal(meant("train"), first, "a running job beside a pending one")

    waiting = c.sbatch("-J", "7b lr=1,bs=2", "-t5", "--wrap", "true")
    forecast = wait_until("a planned start", 60, lambda: c.run("muster", "forecast", "--json", "7b lr=1,bs=2").ok().out)
    equal(json.loads(forecast)["job"], waiting, "the job of the forecast")
    text = c.run("muster", "why", "7b lr=1,bs=2", "--before", "train").ok().out
    check("ob %d " % waiting in text and "ob %d " % first in text, "muster why names other jobs: %s", text)
    c.sbatch("-J", first, "-H", "--wrap", "true")
    equal(meant(first), first, "a name that is also an ID")
    c.run("scancel", "-p", "debug").ok()

    array = c.sbatch("-J", "sweep", "--array=1-2", "--wrap", "echo task $SLURM_ARRAY_TASK_ID; sleep 600")
    for task in (1, 2):
        c.wait_text("slurm-%d_%d.out" % (array, task), "task")
    equal(meant("sweep"), array, "an array of two running tasks")
    c.run("muster", "forward", "sweep", "80").refused("names several of your jobs", "%d_1" % array, "%d_2" % array)
    for verb in ("why", "logs", "web", "forecast"):
        c.run("muster", verb, "nosuch").refused("nosuch", "a job of that name")
    c.run("scancel", array).ok()
    c.wait_idle()
