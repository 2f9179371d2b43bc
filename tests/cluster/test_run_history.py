"""The runs of jobs that shrank, were renamed, met two faults or have several parts: in why, seff, the report and the page's routes."""
import json
import os
import signal

import rest
from harness import USER, check, equal, local, test, wait_until
from test_gpu_usage import live, use, wait_released
from test_gpus import cluster, shown
from test_resume import ENABLED, break_gpu, runs

SCRIPT = "#!/bin/sh\necho run ${SLURM_RESTART_COUNT:-0}\nsleep 600\n"


def wait_for_output(c, name, text):
    wait_until(text, 60, lambda: text in c.read(name, 60))


def report(c):
    return json.loads(c.run("muster", "interruptions", "--json").ok().out)


def causes(c):
    return [(row["node"], row["cause"], row["runs"]) for row in report(c)["nodes"]]


def start(c, output, *options):
    job = c.sbatch("--gpus-per-node=1", "-o", output, *options, c.script(SCRIPT), user=USER)
    wait_for_output(c, output, "run 0")
    return job


def set_down(c, node):
    c.run("scontrol", "update", "nodename=" + node, "state=down", "reason=dead").ok()


@test(sizes="ci full")
def test_two_causes(t):
    """A job outlives a GPU fault. Then it is cancelled, loses another node, or hangs."""
    c = cluster(t, nvml=1, nodes=5)
    use(c, "n4", 90)
    cancelled, lost, hung = start(c, "a", "-wn1"), start(c, "b", "-wn[2-3]", "--no-requeue"), start(c, "c", "-xn[1-3]", "--gpu-idle=0:02")
    break_gpu(c, "n1")
    break_gpu(c, "n2")
    wait_until("the faults", 60, lambda: all("Xid 79" in runs(c, job)[0]["text"] for job in (cancelled, lost)))
    c.run("scancel", cancelled, user=USER).ok()
    set_down(c, "n3")
    wait_until("both runs in the report", 60, lambda: causes(c) == [("n1", "gpu_fault", 1), ("n3", "node_fault", 1)])
    check(runs(c, lost)[0]["text"].startswith("node n3 was taken down by root; during the run: GPU 0 of node n2"), "%s", runs(c, lost))
    wait_until("measured use", 60, lambda: live(c, hung)[0]["mean_percent"])
    break_gpu(c, "n4")
    wait_for_output(c, "c", "run 1")
    check("run 0" in c.read("c") and "PREVIOUS RUN: GPU 0 of node n4" in c.read("c"), "the output: %s", c.read("c"))
    c.run("scancel", hung).ok()


@test(sizes="ci full")
def test_shrunk_run(t):
    """The only busy node is lost long after the other went idle."""
    c = cluster(t, nvml=1, nodes=2)
    use(c, "n1", 0)
    use(c, "n2", 70)
    job = start(c, "out", "-N2", "--no-kill", "--gpu-idle=0:02")
    began = runs(c, job)[0]["start_usec"]

    def seff():
        return json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]
    wait_until("both nodes' reports", 60, lambda: all(gpu["measured_sec"] for gpu in seff()["gpus"]))
    c.run("scontrol", "hold", job).ok()
    set_down(c, "n2")
    wait_until("the hang", 60, lambda: causes(c) == [("", "hang", 1)])
    run, = runs(c, job)
    equal((run["start_usec"], run["nodes"], run["text"]), (began, "n[1-2]", "hung (GPUs idle for 2 s); shrank to n1"), "the run")
    check(abs(report(c)["gpu_hours"] - 2 * (run["end_usec"] - began) / 3.6e9) < 1e-5, "%s for %s", report(c), run)
    wait_until("the requeue", 60, lambda: shown(c, "job", job)["JobState"] == "PENDING")
    c.run("scontrol", "release", job).ok()
    check("released by root" in c.run("muster", "why", job, "--verbose").ok().out, "why does not name the release")
    c.run("scancel", job).ok()

    c.run("scontrol", "update", "nodename=n2", "state=resume").ok()
    job = start(c, "second", "-N2")
    wait_until("run time", 60, lambda: seff()["wall_sec"] >= 3)
    break_gpu(c, "n2")
    wait_until("the fault", 60, lambda: "Xid 79" in runs(c, job)[0]["text"])
    c.run("scontrol", "update", "job=%d" % job, "numnodes=1", user=USER).ok()
    equal(runs(c, job)[0]["text"], "has not ended; shrank to n1", "the run without its bad node")
    check(seff()["wall_sec"] >= 3 and len(seff()["gpus"]) == 2, "seff after a shrink: %s", seff())
    c.run("scancel", job).ok()


@test(sizes="ci full")
def test_busy_component_ends(t):
    c = cluster(t, nvml=1, nodes=2)
    use(c, "n1", 50)
    use(c, "n2", 70)
    job = start(c, "out", "-wn1", "--gpu-idle=0:02,B:TERM", ":", "-wn2", "--gpus=1")
    wait_until("measured use", 60, lambda: live(c, job)[0]["mean_percent"])
    use(c, "n1", 0)
    wait_until("idle time", 60, lambda: live(c, job)[0]["idle_sec"] >= 4)
    equal(causes(c), [], "interruptions while a component is busy")
    c.run("scancel", "%d+1" % job).ok()
    wait_until("the hang", 60, lambda: runs(c, job)[0]["cause"] == "hang")


@test(sizes="ci full")
def test_hang_after_agent_crash(t):
    c = cluster(t, nvml=1, nodes=1)
    use(c, "n1", 50)
    job = start(c, "out", "--gpu-idle=0:03")
    wait_until("measured use", 60, lambda: live(c, job)[0]["mean_percent"])
    use(c, "n1", 0)
    os.kill(local.child_of(c.c, "n1"), signal.SIGKILL)
    wait_for_output(c, "out", "PREVIOUS RUN: hung")
    c.run("scancel", job).ok()


@test(sizes="ci full")
def test_run_routes(t):
    c = cluster(t, nvml=1, nodes=3, settings={**ENABLED, "AuthAltTypes": "auth/jwt"})
    client = rest.Client(rest.serve(c), rest.token_of(c, USER))

    def get(path):
        return client.get(rest.MUSTER + path).ok()

    def found(view, text):
        return sorted(job["id"] for job in get("%s?search=%s" % (view, text))["jobs"])
    array = c.sbatch("-a1-3%1", "-J", "old", "-o", "%5x.%s.%a", c.script(SCRIPT), user=USER)
    task = "%d_1" % array
    wait_for_output(c, "old.batch.1", "run 0")
    c.run("scontrol", "update", "job=" + task, "name=new", user=USER).ok()
    equal(found("queue", task), [task], "the search for a task")
    equal(found("queue", get("job/" + task)["job"]["job_id"])[0], task, "the search for its own ID")
    equal(get("run/" + task)["stdout"], c.home + "/old.batch.1", "the output after a rename")
    equal(get("run/%d_3" % array)["stdout"], c.home + "/old.batch.%a", "the output of a pending task")
    c.run("scontrol", "requeuehold", task).ok()
    wait_until("the requeue", 60, lambda: get("job/" + task)["job"]["waiting"])
    c.run("scontrol", "release", task).ok()
    check("released by root" in c.run("muster", "why", task, "--verbose").ok().out, "why does not name the release of a task")
    c.run("scancel", array).ok()
    wait_released(c)
    equal((found("ended", task), get("run/%s?run=1" % task)["stdout"], get("script/" + task)["script"]),
          ([task], c.home + "/old.batch.1", SCRIPT), "after its end")
    client.get("%sjob/%d_9" % (rest.MUSTER, array)).refused(404, "Invalid job id")

    het = start(c, "het", "--requeue=expedite", ":", "--gpus-per-node=1")
    second = "%d+1" % het
    equal(found("queue", "%d%%2B1" % het), [second], "the search for a component")
    equal(found("queue", het), ["%d+0" % het, second], "the search for the whole job")
    node = get("job/" + second)["job"]["nodes"]
    break_gpu(c, node)
    wait_for_output(c, "het", "run 1")
    equal(causes(c), [(node, "gpu_fault", 1)], "the report")
    c.run("scancel", het).ok()
    het = c.sbatch("-n1", ":", "-n1", c.script("#!/bin/sh\nsrun --het-group=1 sh -c 'exit 5'"), user=USER)
    wait_until("the failed task of the second component", 60, lambda: any("failed first" in run["text"] for run in runs(c, het)))


@test()
def test_seff_after_requeue(t):
    c = cluster(t, nvml=1, nodes=1)
    job = start(c, "out", "--mem=200")
    c.run("scontrol", "requeuehold", job).ok()
    wait_until("the end of the run", 60, lambda: c.run("squeue", "-ho", "%T").ok().out == "PENDING\n")
    waiting = c.run("seff", job).ok().out
    c.run("scancel", job).ok()
    for state, text in ("PENDING", waiting), ("CANCELLED", c.run("seff", job).ok().out):
        check(all(part in text for part in ("State: " + state, "its last run", "of 200.00 MB", "GPUs: 1")), "%s", text)
