"""sbatch --requeue=expedite, the line for each run in muster why, and muster interruptions."""
import json
import pathlib

from harness import USER, check, equal, local, test, wait_until
from test_gpu_usage import use, wait_current
from test_gpus import cards, cluster, shown

ENABLED = {"SlurmctldParameters": "enable_expedited_requeue"}
# Task 1 fails when the test makes a file for this run.
SCRIPT = """#!/bin/sh
export RUN=$((${SLURM_RESTART_COUNT:-0} + 1))
srun -N1 -n1 -o step.out echo $RUN
srun -K sh -c 'echo "run $RUN on $SLURMD_NODENAME"; until [ -e fail.$RUN.$SLURM_PROCID ]; do sleep 0.2; done; exit 7'
"""


def runs(c, job):
    return json.loads(c.run("muster", "why", job, "--json=2", user=USER).ok().out)["runs"]


def break_gpu(c, node):
    cards(c, node, lambda text: text + "xid card=0 code=79\nlost card=0\n")


def wait_for_run(c, number, *nodes):
    wait_until("run %d on %s" % (number, nodes), 60, lambda: all("run %d on %s" % (number, node) in c.read("out", 60) for node in nodes))


def check_report(c, recorded):
    report = json.loads(c.run("muster", "interruptions", "--json").ok().out)
    equal([(row["node"], row["cause"], row["runs"], row["resumed"]) for row in report["nodes"]],
          [("n1", "node_fault", 1, 1), ("n2", "gpu_fault", 1, 1), ("n3", "health_check", 1, 1)], "the report by node")
    hours = sum(2 * (run["end_usec"] - run["start_usec"]) for run in recorded[:3]) / 3.6e9
    check(abs(sum(row["gpu_hours"] for row in report["accounts"]) - hours) < 1e-5, "%f GPU-hours in %s", hours, report)
    equal(report["max_resume_usec"], max(b["start_usec"] - a["end_usec"] for a, b in zip(recorded, recorded[1:])), "the longest wait")
    text = c.run("muster", "interruptions").ok().out
    check(["n2", "gpu_fault", "1"] in [line.split()[:3] for line in text.splitlines()], "the report: %s", text)
    equal(json.loads(c.run("muster", "interruptions", "--to=now-1days", "--json").ok().out)["runs"], 0, "runs before the cluster existed")
    c.run("muster", "interruptions", "--from=soon").refused("Invalid time")


@test()
def test_resume(t):
    """One job meets a GPU fault, a failed health check without a spare node, a lost node, and at last its own bug."""
    health = pathlib.Path(t.dir, "health")
    local.write(str(health), '#!/bin/sh\n[ ! -e "$0.$SLURMD_NODENAME" ]\n', 0o755)
    c = cluster(t, nvml=1, nodes=4, settings={**ENABLED, "HealthCheckProgram": str(health)})
    c.run("scontrol", "update", "nodename=n4", "state=drain", "reason=spare").ok()
    c.run("sbatch", "--requeue=fast", "--wrap", "true").refused("expedite")
    job = c.sbatch("--requeue=expedite", "-N2", "--gpus-per-node=1", "-o", "out", c.script(SCRIPT), user=USER)
    wait_for_run(c, 1, "n1", "n2")
    break_gpu(c, "n2")
    wait_for_run(c, 2, "n1", "n3")

    health.with_suffix(".n3").touch()
    pathlib.Path(c.home, "fail.2.1").touch()
    wait_until("the state", 60, lambda: c.run("squeue", "-h", "-t", "EXPEDITING", "-o", "%T").ok().out == "EXPEDITING\n")
    check("keeps its healthy nodes until" in c.run("muster", "why", job).ok().out, "why does not mention the kept nodes")
    c.run("scontrol", "update", "nodename=n4", "state=resume").ok()
    wait_for_run(c, 3, "n1", "n4")

    health.with_suffix(".n3").unlink()
    c.run("scontrol", "update", "nodename=n3", "state=resume").ok()
    c.run("scontrol", "update", "nodename=n1", "state=down", "reason=dead").ok()
    wait_for_run(c, 4, "n3", "n4")
    pathlib.Path(c.home, "fail.4.1").touch()
    wait_until("the end", 60, lambda: shown(c, "job", job)["JobState"] == "FAILED")

    causes = ["GPU 0 of node n2 failed (Xid 79", "node n3 failed its health check", "node n1 failed"]
    notices = [line for line in c.read("out").splitlines() if "RESTARTED" in line]
    check(len(notices) == 3 and all(cause in line for cause, line in zip(causes, notices)), "the output: %s", c.read("out"))
    equal(c.read("step.out").split(), ["1", "2", "3", "4"], "the output of a step")
    why = c.run("muster", "why", job, user=USER).ok().out
    causes[2:] = ["node n1 was taken down by root", "task 1 of step 1 failed first, on n4 with exit code 7"]
    check(all(cause in line for cause, line in zip(causes, why.splitlines())), "why: %s", why)
    recorded = runs(c, job)
    equal([(run["cause"], run["node"], run["gpu"], (run["first_failed_task"] or {}).get("node")) for run in recorded],
          [("gpu_fault", "n2", 0, None), ("health_check", "n3", None, "n3"), ("node_fault", "n1", None, None),
           ("failed", None, None, "n4")], "the runs")
    check_report(c, recorded)
    c.check_history()


@test()
def test_gpu_fault_without_resume(t):
    """The job is left alone, but the fault is shown as the cause of its failure."""
    c = cluster(t, nvml=1, nodes=1)
    c.run("sbatch", "--wrap", "true", env={"SBATCH_REQUEUE": "expedite"}).refused("enable_expedited_requeue")
    job = c.sbatch("-n2", "--gpus=1", "-o", "out", c.script(SCRIPT), user=USER, env={"SBATCH_REQUEUE": "1"})
    wait_for_run(c, 1, "n1")
    break_gpu(c, "n1")
    wait_until("the fault", 60, lambda: "has not ended; during the run: GPU 0" in c.run("muster", "why", job).ok().out)
    pathlib.Path(c.home, "fail.1.1").touch()
    wait_until("the end", 60, lambda: shown(c, "job", job)["JobState"] == "FAILED")
    equal([(run["cause"], run["first_failed_task"]["task"]) for run in runs(c, job)], [("gpu_fault", 1)], "the runs")
    for words in (("muster", "why", job), ("muster", "events", "--job", job), ("sacct", "-Pj", job, "-o", "SystemComment"),
                  ("sinfo", "-R")):
        out = c.run(*words, user=USER).ok().out
        check("Xid 79" in out, "%s: %s", words, out)


@test(sizes="ci full")
def test_abort_before_the_fault_is_seen(t):
    """The script itself loses its GPU, without an Xid, and exits at once."""
    c = cluster(t, nvml=1, nodes=2, settings=ENABLED)
    script = "if [ $SLURMD_NODENAME = n1 ]; then echo lost card=0 >>%s/cards; exit 1; fi" % local.gpu_root(c.c, "n1")
    job = c.sbatch("--requeue=expedite", "--gpus=1", "--wrap", script)
    wait_until("the end", 60, lambda: shown(c, "job", job)["JobState"] in ("COMPLETED", "FAILED"))
    equal([run["cause"] for run in runs(c, job)], ["gpu_fault", "completed"], "the runs")


@test(sizes="ci full")
def test_gpu_fault_while_agent_is_stopped(t):
    """The script has already failed when the agent returns and finds the GPU missing."""
    c = cluster(t, nvml=1, nodes=2, settings=ENABLED)
    script = "echo $PPID >stepd; echo run 1 on $SLURMD_NODENAME; until [ -e fail ]; do sleep 0.1; done; [ $SLURMD_NODENAME = n2 ]"
    job = c.sbatch("--requeue=expedite", "--gpus=1", "-o", "out", "--wrap", script, user=USER)
    wait_for_run(c, 1, "n1")
    c.stop("n1")
    break_gpu(c, "n1")
    pathlib.Path(c.home, "fail").touch()
    wait_until("the step daemon to exit", 60, lambda: not pathlib.Path("/proc", c.read("stepd").strip(), "exe").exists())
    c.start("n1")
    wait_until("the end", 60, lambda: shown(c, "job", job)["JobState"] in ("COMPLETED", "FAILED"))
    equal([(run["cause"], run["node"]) for run in runs(c, job)], [("gpu_fault", "n1"), ("completed", None)], "the runs")


@test(sizes="ci full")
def test_rank_out_of_memory(t):
    """The job is only FAILED, so the line of its run has to say what killed the task."""
    c = cluster(t, nvml=1, nodes=2, settings=ENABLED)
    script = "srun -K sh -c '[ $SLURM_PROCID = 0 ] || exec dd if=/dev/zero of=/dev/null bs=900M count=1; sleep 60'"
    job = c.sbatch("--requeue=expedite", "-N2", "--mem=200", "--wrap", script, user=USER)
    c.wait_ended(job)
    equal(c.run("sacct", "-nPj", "%d.0" % job, "-o", "State").ok().out, "OUT_OF_MEMORY\n", "the step")
    why = c.run("muster", "why", job, user=USER).ok().out
    check("on n2 with signal 9 (the step ran out of memory)" in why.splitlines()[0], "why: %s", why)


@test(sizes="ci full")
def test_hangs_are_bounded(t):
    """A job that hangs in every run is held, and its output says why it was restarted."""
    c = cluster(t, nvml=1, nodes=1, settings={**ENABLED, "MaxBatchRequeue": "1"})
    job = c.sbatch("--requeue=expedite", "--gpu-idle=0:01", "--gpus=1", "-o", "out", c.script(SCRIPT), user=USER)
    for number in 1, 2:
        wait_for_run(c, number, "n1")
        use(c, "n1", 90)
        wait_current(c, job, [90])
        use(c, "n1", 0)
    wait_until("the hold", 60, lambda: shown(c, "job", job)["Priority"] == "0")
    check("PREVIOUS RUN: hung" in c.read("out"), "the output: %s", c.read("out"))
    equal([run["cause"] for run in runs(c, job)], ["hang", "hang"], "the runs")
