"""The measured use of each GPU in sstat, seff and sreport, and --gpu-idle."""
import json
import re

from harness import USER, check, equal, test, wait_until
from test_gpus import cards, cluster


def use(c, node, percent, extra=""):
    cards(c, node, lambda text: re.sub(r"use .*\n", "", text) + "use card=0 pid=1 mem=512 util=%d %s\n" % (percent, extra))


def live(c, job):
    return json.loads(c.run("sstat", "--gpus", "--json", "-j", job).out)["gpus"]


def stored(c, job):
    return json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]["gpus"]


def wait_current(c, job, expected):
    wait_until("a utilization of %s" % expected, 60, lambda: [gpu["current_percent"] for gpu in live(c, job)] == expected)


def idle_for(c, job, seconds):
    """Waits until the job's first GPU has been idle for SECONDS more."""
    goal = live(c, job)[0]["idle_sec"] + seconds
    wait_until("idle time", 60, lambda: live(c, job)[0]["idle_sec"] >= goal)


def wait_released(c):
    wait_until("the nodes to release all jobs", 60, lambda: not c.run("squeue", "-h").ok().out)


def held_and_unused(c):
    report = c.run("sreport", "-nP", "-t", "seconds", "cluster", "UnusedDevices", "format=used,unused", "start=now-1hour", "end=now+1hour")
    return [int(number) for number in report.ok().out.split("|")]


@test()
def test_gpu_usage(t):
    """One of four GPUs works, in a graphics process, and then hangs. The figures survive a restart of the agent."""
    c = cluster(t, nvml=2, nodes=2)
    use(c, "n1", 80, "list=1")
    job = c.sbatch("-N2", "--gres=gpu:2", "--wrap", "sleep 900", user=USER)
    wait_until("both nodes' reports", 60, lambda: [gpu["mean_percent"] for gpu in stored(c, job)] == [80, 0, 0, 0])
    held, unused = held_and_unused(c)
    unmeasured = sum(gpu["series"].count(None) * gpu["interval_sec"] for gpu in stored(c, job)[1:])  # after a slow start
    equal((unused + unmeasured) * 4, held * 3, "three of the running job's four GPUs are idle")
    line = c.run("sstat", "--gpus", "-nP", "-j", job, user=USER).ok().out.splitlines()[0]
    check(re.fullmatch(r"%d\|n1\|0\|80%%\|80%%\|00:00:00\|512M\|512M\|\?*8+" % job, line), "sstat: %s", line)
    c.stop("n1")
    use(c, "n1", 0)
    c.start("n1")
    wait_current(c, job, [0, 0, 0, 0])
    idle_for(c, job, 4)
    c.run("scancel", job).ok()
    wait_released(c)
    gpu = stored(c, job)[0]
    check(0 < gpu["mean_percent"] < 80 and gpu["idle_sec"] >= 4 and 80 in gpu["series"] and gpu["series"][-1] == 0, "at the end: %s", gpu)
    check("GPUs: 4\nGPU Efficiency: " in c.run("seff", job).ok().out, "seff has no GPU lines")
    c.check_history()


@test(sizes="ci full")
def test_gpu_unmeasured(t):
    """NVML refuses the utilization of a card in MIG mode: it is unknown, and neither 0 nor idle."""
    c = cluster(t, nvml=1, nodes=1)
    cards(c, "n1", lambda text: text.replace(" mem", " mig=1 mem", 1) + "part card=0 uuid=MIG-0 gi=1 ci=0 name=H100_MIG mem=9728\n")
    c.stop("n1")
    c.start("n1")
    c.wait_idle()
    job = c.sbatch("--gres=gpu:1", "--gpu-idle=0:01", "-o", "out", "--wrap", "echo began; sleep 900", user=USER)
    wait_until("the warning", 90, lambda: "--gpu-idle has no effect" in c.read("out", 60))
    equal(c.run("sstat", "--gpus", "-nP", "-j", job).ok().out, "%d|n1|0|n/a|n/a|n/a|0M|0M|n/a\n" % job, "sstat")
    check("gpuutil" not in c.run("sstat", "-P", "-j", job, "-o", "TRESUsageInMax").ok().out, "gres/gpuutil has a value")
    check("GPU Efficiency: not measured" in c.run("seff", job).ok().out, "seff has a value")
    equal(held_and_unused(c)[1], 0, "idle GPU seconds")


@test(sizes="ci full")
def test_gpu_idle(t):
    """Nothing happens before a GPU was busy, or while one node still works; then the job is signalled, or requeued."""
    c = cluster(t, nvml=1, nodes=2, settings={"AuthInfo": "cred_expire=1"})
    for value in "", "x", "-1", "1:60", "1,", "1,NOSUCH", "1,TERM@5", "9999999999":
        c.run("sbatch", "--gpu-idle=" + value, "--wrap", "true").refused("--gpu-idle")
    c.run("sbatch", "--gpu-idle=1", "--no-requeue", "--wrap", "true").refused("name a signal")
    script = "trap 'echo signalled' USR1; echo run $SLURM_RESTART_COUNT; while :; do sleep 0.2; done"
    for name, action, expected in ("signal", ",B:USR1", "signalled"), ("requeue", "", "run 1"):
        job = c.sbatch("-N2", "--gres=gpu:1", "--gpu-idle=0:02" + action, "-o", name, "--wrap", script, user=USER)
        for percent in 0, 90:
            use(c, "n2", percent)
            wait_current(c, job, [0, percent])
            idle_for(c, job, 4)
            equal(c.read(name), "run\n", "the output so far")
        use(c, "n2", 0)
        wait_until("the " + name, 60, lambda: expected in c.read(name))
        c.run("scancel", job).ok()
        wait_released(c)
    check("GPUs idle for 2 s" in c.run("muster", "why", job).ok().out, "muster why does not name the hang")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_gpu_idle_recovered(t):
    """A job that works again after the signal is not recorded as hung."""
    c = cluster(t, nvml=1, nodes=1)
    use(c, "n1", 90)
    script = "trap 'echo signalled' USR1; echo began; until [ -e go ]; do sleep 0.2; done; srun false; srun sh -c 'exit 3'"
    job = c.sbatch("--gres=gpu:1", "--gpu-idle=0:02,B:USR1", "-o", "out", "--wrap", script, user=USER)
    wait_until("busy time", 60, lambda: any(gpu["mean_percent"] for gpu in live(c, job)))
    use(c, "n1", 0)
    wait_until("the signal", 60, lambda: "signalled" in c.read("out"))
    at_signal = stored(c, job)
    use(c, "n1", 90)
    wait_current(c, job, [90])
    wait_until("the node's report", 60, lambda: stored(c, job) != at_signal)
    c.script("", "go")
    wait_released(c)
    told = c.run("muster", "why", job).ok().out
    check("failed with exit code 3" in told and "hung" not in told and "of step 1 failed" in told, "muster why: %s", told)


@test(sizes="ci full", prolog=False)
def test_gpu_array_tasks(t):
    """Each task has its own figures, also the last, which has the array's ID."""
    c = cluster(t, nvml=2, nodes=1)
    use(c, "n1", 90)
    job = c.sbatch("-a0-1", "--gres=gpu:1", "--mem=50", "--wrap", "sleep 900", user=USER)
    for name, percent in (f"{job}_0", 90), (f"{job}_1", 0), (job, 0):
        wait_current(c, name, [percent])
    held = c.sbatch("-H", "-a1-5", "--wrap", "true", user=USER)
    c.run("scancel", job, held).ok()
    wait_released(c)
    check("CANCELLED" in c.run("muster", "why", f"{held}_3").ok().out, "muster why does not know the cancelled task")
