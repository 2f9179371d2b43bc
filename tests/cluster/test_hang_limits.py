"""--any-gpu-idle, --idle-output and --idle-start; the GPU that lags; --signal with a short time limit."""
import json

from harness import USER, check, equal, test, wait_until
from test_gpu_usage import idle_for, use, wait_current, wait_released
from test_gpus import cluster
from test_resume import runs

QUICK = {"AuthInfo": "cred_expire=1"}


def first_run_hung(c, job, detail):
    wait_until("the restart", 90, lambda: len(runs(c, job)) > 1)
    run = runs(c, job)[0]
    equal(run["cause"], "hang", "the cause")
    check(detail in run["text"], "the first run: %s", run["text"])
    c.run("scancel", job).ok()
    wait_released(c)


@test(sizes="ci full", prolog=False)
def test_any_gpu_idle(t):
    """Idle GPUs do not count before the first work. Then one slow GPU is named, and one idle GPU requeues the job."""
    c = cluster(t, nvml=1, nodes=2, settings=QUICK)
    job = c.sbatch("-N2", "--gres=gpu:1", "--any-gpu-idle=0:08", "--wrap", "sleep 900", user=USER)
    wait_current(c, job, [0, 0])
    idle_for(c, job, 10)
    use(c, "n2", 30)
    use(c, "n1", 98)
    wait_until("the slow GPU's name", 90, lambda: "GPU 0 of node n2 lagged" in c.run("muster", "why", job).ok().out, 1)
    equal(len(runs(c, job)), 1, "the runs so far")
    use(c, "n2", 0)
    first_run_hung(c, job, "hung (GPU 0 of node n2 idle for 8 s)")
    equal(runs(c, job)[0]["node"], "n2", "the node that stalled")
    report = json.loads(c.run("muster", "interruptions", "--json").ok().out)
    equal([(row["node"], row["cause"]) for row in report["nodes"]], [("n2", "hang")], "the interruptions by node")
    check(", and 1 failed" in c.run("muster", "suspects", "--burst", "0").out, "muster suspects ignores the hung run")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_idle_start(t):
    """A job with GPUs has to use one, whatever it prints. One without GPUs has to print."""
    c = cluster(t, nvml=1, nodes=2, settings=QUICK)
    talks = "while :; do echo waiting; sleep 0.5; done"
    job = c.sbatch("-N2", "--gres=gpu:1", "--idle-start=0:02", "--wrap", talks, user=USER)
    first_run_hung(c, job, "no GPU work in the first 2 s")
    first_run_hung(c, c.sbatch("--idle-start=0:02", "--wrap", "sleep 900", user=USER), "no output in the first 2 s")
    use(c, "n2", 90)
    jobs = [c.sbatch("--mem=50", "--idle-start=0:05", *words, user=USER)
            for words in (["-N2", "--gres=gpu:1", "--wrap", "sleep 9"], ["--wrap", "echo began; sleep 9"])]
    c.wait_ended(*jobs)
    equal([[run["cause"] for run in runs(c, job)] for job in jobs], [["completed"]] * 2, "jobs that began in time")
    c.check_history()


@test(prolog=False)
def test_idle_output(t):
    """Either file counts, also across a restart of the agent. The signal comes again after each silence."""
    c = cluster(t, nvml=0, nodes=1, settings=QUICK)
    for option in "--any-gpu-idle", "--idle-output", "--idle-start":
        c.run("sbatch", option + "=1:60", "--wrap", "true").refused(option)
        c.run("sbatch", option + "=1", "--no-requeue", "--wrap", "true").refused(option + " cannot requeue")
    c.run("sbatch", "--idle-output=1", "-o", "/dev/null", "--wrap", "true").refused("cannot watch /dev/null")
    script = "trap 'echo signalled' USR1; for i in $(seq 30); do echo $i >&2; sleep 0.2; done; echo silent; while :; do sleep 0.2; done"
    job = c.sbatch("--idle-output=0:04,B:USR1", "-o", "out", "-e", "err", "--wrap", script, user=USER)
    wait_until("the first output", 60, lambda: c.read("err", 60))
    c.stop("n1")
    c.start("n1")
    wait_until("two signals", 90, lambda: c.read("out").count("signalled") >= 2)
    equal(c.read("out").split()[:3], ["silent", "signalled", "signalled"], "the output")
    c.run("scancel", job).ok()
    first_run_hung(c, c.sbatch("--idle-output=0:02", "--wrap", "echo began; sleep 900", user=USER), "no output for 2 s")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_signal_before_the_start(t):
    """A signal that is due at once waits until the script has set its trap."""
    c = t.cluster(controllers=1, nodes=1)
    script = "sleep 1; trap 'echo warned; exit' USR1; while :; do sleep 0.2; done"
    said = c.run("sbatch", "--parsable", "-t2", "--signal=B:USR1@120", "-o", "out", "--wrap", script, user=USER).ok()
    check("the signal will come 15 s after the start" in said.err, "sbatch: %s", said.err)
    job = int(said.out)
    equal((c.wait_ended(job)[job][0], c.read("out")), ("COMPLETED", "warned\n"), "state and output")
    equal(len(json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]["runs"]), 1, "the runs")
