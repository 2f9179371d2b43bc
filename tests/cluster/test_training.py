"""The script of the training page runs Debian's PyTorch through every kind of interruption, without its owner's help."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess

from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from test_gpu_usage import use, wait_current
from test_gpus import shown
from test_resume import ENABLED, break_gpu, runs

STEPS, STRIDE = 120, 17
# The example, which waits before the step that the file "gate" names.
PACED = """import os, pathlib, sys, time, train
def batch(step, plain=train.batch):
    while step >= int(pathlib.Path("gate").read_text()) and not os.path.exists(os.environ["STOP_FILE"]):
        pathlib.Path("at.%d.%s.%s.%d" % (step, os.environ["RANK"], os.environ["SLURMD_NODENAME"], os.getpid())).touch()
        time.sleep(0.2)
    return plain(step)
train.batch = batch
train.train(sys.argv[1], int(sys.argv[2]))
"""
WEIGHTS = "import sys, torch; s = torch.load(sys.argv[1]); print(s['step'], [w.tolist() for w in s['model'].values()])"
# Debian 12's torchrun fails with the defaults of --redirects and --tee.
ENVIRONMENT = {"GLOO_SOCKET_IFNAME": "lo", "OMP_NUM_THREADS": "1", "PET_REDIRECTS": "1", "PET_TEE": "1"}
SETTINGS = {**ENABLED, "SlurmdTimeout": "15", "MusterHeartbeat": "2", "ReturnToService": "2", "KillWait": "3", "AuthInfo": "cred_expire=2",
            "PreemptType": "preempt/partition_prio", "PreemptMode": "REQUEUE", "PreemptParameters": "send_user_signal",
            "PartitionName": "high Nodes=ALL PriorityTier=9"}


class Training:
    def __init__(self, c):
        self.c, self.home, self.gate, self.run = c, pathlib.Path(c.home), 0, 0
        local.write(str(self.home / "gate"), str(STRIDE))
        self.job = submit(c, "paced.py", "disturbed")

    def advance(self):
        """Lets it train a little further. Returns (node, pid) of each rank."""
        self.gate += STRIDE
        local.write(str(self.home / "gate"), str(self.gate))
        pattern = "at.%d.*" % self.gate
        wait_until("step %d" % self.gate, 180, lambda: len(list(self.home.glob(pattern))) == 2)
        return [(path.name.split(".")[3], int(path.suffix[1:])) for path in sorted(self.home.glob(pattern))]

    def restarts(self):
        self.run += 1
        wait_until("restart %d" % self.run, 240, lambda: self.c.read("disturbed.out").count("RESTARTED") == self.run)


def submit(c, program, name):
    return c.sbatch("--mem=1500", "--gpu-idle=0:05", "-o", name + ".out", "train.sbatch", program, name + ".pt", STEPS,
                    user=USER, env=ENVIRONMENT)


def weights(c, job, name):
    wait_until("the end of job %s" % job, 180, lambda: shown(c, "job", job)["JobState"] in ("COMPLETED", "FAILED"), 0.5)
    equal(shown(c, "job", job)["JobState"], "COMPLETED", c.read(name + ".out"))
    return c.run("/usr/bin/python3", "-c", WEIGHTS, name + ".pt").ok().out


def kill_node(c, node):
    """Its agent, step daemons and tasks all stop before any of them dies."""
    c.kill(node)
    pids = [int(pid) for folder in local.cgroups(c.c) if node in folder.replace("_", "/").replace("-", "/").replace(".", "/").split("/")
            for pid in pathlib.Path(folder, "cgroup.procs").read_text().split()]
    check(pids, "no process on %s in %s", node, local.cgroups(c.c))
    for number in (signal.SIGSTOP, signal.SIGKILL):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


def hang_rank(c, job, ranks):
    """The ranks compute on CPUs, so the test also sets what the simulated GPUs report."""
    for node, _ in ranks:
        use(c, node, 95)
    wait_current(c, job, [95, 95])
    os.kill(ranks[1][1], signal.SIGSTOP)
    for node, _ in ranks:
        use(c, node, 0)


def start_cluster(t):
    if not shutil.which("torchrun"):
        raise Skip("python3-torch is not installed")
    local.write(t.dir + "/hosts", "127.0.0.1 localhost n1 n2 n3 %s\n" % os.uname().nodename)
    subprocess.run(["mount", "--bind", t.dir + "/hosts", "/etc/hosts"], check=True)
    t.after.append(lambda: subprocess.run(["umount", "/etc/hosts"], check=True))
    c = t.cluster(nodes=3, gpus=0, nvml=1, settings=SETTINGS)
    c.run("scontrol", "update", "partitionname=debug", "gracetime=60").ok()
    for name in ("train.sbatch", "train.py"):
        shutil.copy(os.path.join(TOP, "deploy/examples", name), c.home)
    c.script(PACED, "paced.py")
    return c


@test(sizes="full", build="plain", seconds=900)
def test_training(t):
    script = pathlib.Path(TOP, "deploy/examples/train.sbatch").read_text()
    check(script in pathlib.Path(TOP, "deploy/docs/training.md").read_text(), "the page shows another script")
    c = start_cluster(t)
    expected = weights(c, submit(c, "train.py", "undisturbed"), "undisturbed")
    training = Training(c)

    node, _ = training.advance()[1]
    kill_node(c, node)
    training.restarts()
    c.start(node)

    training.advance()
    c.sbatch("-p", "high", "-N3", "--exclusive", "--wrap", "true")
    training.restarts()

    training.advance()
    c.run("scontrol", "update", "jobid=%s" % training.job, "timelimit=2").ok()
    wait_until("the warning", 60, (training.home / ("stop.%s" % training.job)).exists, 0.02)
    wait_until("the old limit", 60, lambda: c.run("scontrol", "update", "jobid=%s" % training.job, "timelimit=240").code == 0)
    training.restarts()

    hang_rank(c, training.job, training.advance())
    training.restarts()

    node, _ = training.advance()[0]
    leader = c.leader()
    break_gpu(c, node)
    c.kill(leader)
    training.restarts()
    c.start(leader)

    local.write(str(training.home / "gate"), str(STEPS + 1))
    equal(weights(c, training.job, "disturbed"), expected, "the weights")
    t.say("%s", c.run("muster", "why", training.job).ok().out.split("\n\n")[0] + "\n" + c.run("muster", "interruptions").ok().out)
    equal([run["cause"] for run in runs(c, training.job)],
          ["node_fault", "preemption", "requeued", "hang", "gpu_fault", "completed"], "the runs")
    starts = [int(line.split()[-1]) for line in c.read("disturbed.out").splitlines() if "rank 0 starts" in line]
    equal(starts, [0, 10, 34, 51, 60, 80], "the checkpoints: every tenth step, and the step of each warning")
    c.check_history()
