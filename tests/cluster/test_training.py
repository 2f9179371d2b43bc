"""The script of the training page runs PyTorch 2 through every kind of interruption, without its owner's help."""
import contextlib
import datetime
import os
import pathlib
import re
import shutil
import signal
import subprocess

import portable
from driver import isolation
from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from release_build import CACHE
from test_gpu_usage import use, wait_current
from test_gpus import shown
from test_resume import ENABLED, break_gpu, runs

PACKAGES = "pytorch-cpu lightning"
PREFIX = str(CACHE / "pytorch")
PYTHON = PREFIX + "/bin/python"
STEPS, STRIDE = 120, 17
# The example, which waits before the step that the file "gate" names.
PACED = """import os, pathlib, sys, time, train
def batch(data, step, plain=train.batch):
    while step >= int(pathlib.Path("gate").read_text()) and not os.path.exists(os.environ["STOP_FILE"]):
        pathlib.Path("at.%d.%s.%s.%d" % (step, os.environ["RANK"], os.environ["SLURMD_NODENAME"], os.getpid())).touch()
        time.sleep(0.2)
    return plain(data, step)
train.batch = batch
train.train(sys.argv[1], int(sys.argv[2]))
"""
WEIGHTS = "import sys, torch; s = torch.load(sys.argv[1]); print(s['step'], [w.tolist() for w in s['model'].values()])"
# The example, in which the test makes things slow or stuck. Each slow phase is longer than the limits of FAST_CLOCK.
DISTURBED = """import datetime, os, sys, time, torch.distributed as dist, train
run, fault = int(os.environ.get("SLURM_RESTART_COUNT", 0)), os.environ["FAULT"]
def slow(name, when=lambda *args: True):
    def call(*args, plain=getattr(train, name)):
        if fault == "slow" and when(*args):
            print("slow", name)
            time.sleep(19)
        return plain(*args)
    setattr(train, name, call)
def batch(data, step, plain=train.batch):
    is_stuck = os.environ["SLURMD_NODENAME"] == "n2" if fault == "node" else run == 1 and dist.get_rank() == 1
    if step == 15 and is_stuck:
        open("stuck", "w").close()
        time.sleep(900)
    if step == 15 and run == 1 and fault == "timeouts":
        dist.distributed_c10d._set_pg_timeout(datetime.timedelta(seconds=2))
    return plain(data, step)
slow("load_data")
slow("save", lambda path, state: state["step"] == 20)
slow("evaluate")
train.batch = batch
train.train(sys.argv[1], int(sys.argv[2]))
"""
# In the first run of some faults, the second node never comes to the rendezvous.
TORCHRUN = """#!/bin/sh
case "$FAULT:$SLURM_RESTART_COUNT:$SLURM_NODEID" in
timeouts::0) export PET_RDZV_CONF=timeout=2 ;;
timeouts::1 | hangs::1) exec sleep 900 ;;
esac
exec %s/bin/torchrun "$@"
""" % PREFIX
# It follows the page's lines. The first run sticks, and the last checkpoint is slow.
LIGHTNING = """
class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(2, 1)
    def training_step(self, inputs):
        if self.global_step == 15 and "SLURM_RESTART_COUNT" not in os.environ:
            time.sleep(900)
        time.sleep(0.1)
        return self.layer(inputs).square().mean()
    def on_train_start(self):
        print("starts after step", self.global_step)
    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), 0.01)
def slow_save(state, *args, plain=torch.save, **kwargs):
    time.sleep(12 if state["global_step"] == 20 and not os.path.exists("slow") and not open("slow", "w").close() else 0)
    plain(state, *args, **kwargs)
torch.save = slow_save
saver = lightning.pytorch.callbacks.ModelCheckpoint("saved", save_last=True)
trainer = lightning.Trainer(callbacks=[Progress(), saver], plugins=[ReportingIO()], max_epochs=2, logger=False, enable_progress_bar=False)
trainer.fit(Model(), torch.utils.data.DataLoader(torch.ones(10, 2)), ckpt_path="last")
os._exit(0)  # On a busy machine, unloading PyTorch can take longer than the test's short limit.
"""
# The script's limits, 30 times as fast. The start needs more, because importing PyTorch does not speed up.
FAST_CLOCK = ("--any-gpu-idle=0:10", "--idle-progress=0:16")
FAST_START = "--idle-start=1:00"
ENVIRONMENT = {"GLOO_SOCKET_IFNAME": "lo", "OMP_NUM_THREADS": "1"}
SETTINGS = {**ENABLED, "SlurmdTimeout": "15", "MusterHeartbeat": "2", "ReturnToService": "2", "KillWait": "3", "AuthInfo": "cred_expire=2",
            "PreemptType": "preempt/partition_prio", "PreemptMode": "REQUEUE", "PreemptParameters": "send_user_signal",
            "PartitionName": "high Nodes=ALL PriorityTier=9"}


class Training:
    def __init__(self, c, *options):
        self.c, self.home, self.gate, self.run = c, pathlib.Path(c.home), 0, 0
        local.write(str(self.home / "gate"), str(STRIDE))
        self.job = submit(c, "paced.py", "disturbed", *options)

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


def submit(c, program, name, *options, steps=STEPS, fault=""):
    env = {**ENVIRONMENT, "FAULT": fault, "PATH": "%s:%s" % (c.home, c.run("printenv", "PATH").ok().out.strip())}
    return c.sbatch("-o", name + ".out", *options, "train.sbatch", program, name + ".pt", steps, user=USER, env=env)


def read_checkpoint(c, name):
    """Beside the other training tests, importing PyTorch can take more than a minute."""
    return c.run(PYTHON, "-c", WEIGHTS, name + ".pt", timeout=400).ok().out


def weights(c, job, name):
    wait_until("the end of job %s" % job, 400, lambda: shown(c, "job", job)["JobState"] in ("COMPLETED", "FAILED"), 0.5)
    equal(shown(c, "job", job)["JobState"], "COMPLETED", c.read(name + ".out"))
    return read_checkpoint(c, name)


def first_steps(c):
    """The step after which each run of the disturbed job began."""
    return [int(step) for step in re.findall(r"rank 0 starts after step (\d+)", c.read("disturbed.out"))]


def kill_node(c, node):
    """Its agent, step daemons and tasks all stop before any of them dies."""
    c.kill(node)
    pids = [int(pid) for folder in local.cgroups(c.c, node) for pid in pathlib.Path(folder, "cgroup.procs").read_text().split()]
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


def install_pytorch():
    """This needs the host's network."""
    with portable.cached("pytorch", PACKAGES) as (prefix, stale):
        if not stale:
            return
        if not shutil.which("micromamba"):
            raise Skip("micromamba is needed")
        portable.run("micromamba", "create", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge", *PACKAGES.split())


def start_cluster(t, nodes=3, **options):
    install_pytorch()
    isolation.enter_private_network()
    c = t.cluster(nodes=nodes, gpus=0, nvml=1, settings={**SETTINGS, "JobContainerType": "job_container/tmpfs"}, start=False, **options)
    # The OpenMP library of a killed rank leaves a file in /dev/shm.
    local.write(c.dir + "/job_container.conf", "".join(
        "NodeName=n%d AutoBasePath=true BasePath=%s/base/n%d Dirs=/dev/shm\n" % (n, t.dir, n) for n in range(1, nodes + 1)))
    local.up(c.c)
    c.run("scontrol", "update", "partitionname=debug", "gracetime=60").ok()
    for name in ("train.sbatch", "train.py"):
        shutil.copy(os.path.join(TOP, "deploy/examples", name), c.home)
    for text, name in (PACED, "paced.py"), (DISTURBED, "disturbed.py"), (TORCHRUN, "torchrun"):
        c.script(text, name)
    return c


def causes(c, job):
    return [run["cause"] for run in runs(c, job)]


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training(t):
    """The training script runs PyTorch through faults, and ends with the same weights."""
    script = pathlib.Path(TOP, "deploy/examples/train.sbatch").read_text()
    check(script in pathlib.Path(TOP, "deploy/docs/training.md").read_text(), "the page shows another script")
    c = start_cluster(t)
    expected = weights(c, submit(c, "train.py", "undisturbed"), "undisturbed")
    training = Training(c, "--gpu-idle=0:05")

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
    equal(first_steps(c), [0, 10, 34, 51, 60, 80], "the checkpoints: every tenth step, and the step of each warning")
    c.check_history()


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_reclaimed(t):
    """A borrowing job saves a checkpoint, gives its GPUs back while the leader fails, and resumes when the owner is done."""
    c = start_cluster(t)
    expected = weights(c, submit(c, "train.py", "undisturbed"), "undisturbed")
    for line in ("add account owner QuotaTRES=gres/gpu=3", "add account guest", "add user root account=owner",
                 "add user %s account=guest" % USER):
        c.run("sacctmgr", "-i", *line.split()).ok()
    training = Training(c, "-A", "guest")
    ranks = training.advance()
    equal(c.run("squeue", "-h", "-j", training.job, "-O", "Borrowing:0").ok().out, "yes\n", "whether the job is borrowing")

    # The ranks stand still, so that the leader fails within the grace time and before the checkpoint.
    for _, pid in ranks:
        os.kill(pid, signal.SIGSTOP)
    owner = c.sbatch("-A", "owner", "-N3", "--gpus-per-node=1", "--wrap", "touch owner.runs; until [ -e done ]; do sleep 0.2; done")
    wait_until("the warning", 60, (training.home / ("stop.%s" % training.job)).exists)
    leader = c.leader()
    c.kill(leader)
    for _, pid in ranks:
        os.kill(pid, signal.SIGCONT)
    wait_until("the owner's start", 240, (training.home / "owner.runs").exists)
    equal(shown(c, "job", training.job)["JobState"], "PENDING", "the borrower while the owner runs")
    saved = read_checkpoint(c, "disturbed")
    equal(int(saved.split()[0]), STRIDE, "the step of the checkpoint")
    c.start(leader)

    local.write(str(training.home / "gate"), str(STEPS + 1))
    (training.home / "done").touch()
    equal(weights(c, training.job, "disturbed"), expected, "the weights")
    equal(c.wait_ended(owner)[owner][0], "COMPLETED", "the owner's end")
    equal([run["cause"] for run in runs(c, training.job)], ["preemption", "completed"], "the runs")
    equal(first_steps(c), [0, STRIDE], "the first step of each run")
    equal(c.read("disturbed.out").count("IS RECLAIMED FOR ACCOUNT owner"), 1, "the lines that name the owner")
    c.check_history()


# On shared CPUs, the start and the exit of PyTorch take longer than the shortened limits.
@test(sizes="full", build="plain", seconds=900, host="network", prolog=False, own_cpus=2)
def test_training_hangs(t):
    """Muster's limits end a failed rendezvous and a stuck rank. They end no slow loading, checkpoint, evaluation or upload."""
    c = start_cluster(t, nodes=4, controllers=1)
    c.script('#!/bin/sh\n[ "$FAULT" != slow ] || { echo slow upload; sleep 19; }\n', "upload.sh")
    slow = submit(c, "disturbed.py", "slow", "-wn[1-2]", *FAST_CLOCK, steps=30, fault="slow")
    job = submit(c, "disturbed.py", "disturbed", "-wn[3-4]", *FAST_CLOCK, FAST_START, steps=30, fault="hangs")
    c.wait_text("slow.out", "slow load_data", 180)
    use(c, "n1", 90)  # Its other GPU stays idle.
    check("loss" not in c.read("slow.out"), "the output came only at the end")
    expected = weights(c, slow, "slow")
    equal(causes(c, slow), ["completed"], "the runs of the slow job")
    equal(set(re.findall(r"slow (load_data|save|evaluate|upload)", c.read("slow.out"))), {"load_data", "save", "evaluate", "upload"},
          "its slow phases")
    equal(weights(c, job, "disturbed"), expected, "the weights")
    told = runs(c, job)
    t.say("%s", "\n".join(run["text"] for run in told))
    equal(causes(c, job), ["hang", "hang", "completed"], "the runs")
    check("no GPU work" in told[0]["text"] and "no progress" in told[1]["text"] and told[1]["checkpoint_sec"], "the hangs: %s", told)
    equal(first_steps(c), [0, 10], "the checkpoints from which the runs after the failed rendezvous began")
    c.check_history()


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_stalling_node(t):
    """Every rank on n2 sticks, while the other GPUs spin. The restart avoids that node."""
    c = start_cluster(t, nodes=5, controllers=1)
    for node in "n1", "n2", "n3":
        use(c, node, 100)
    job = submit(c, "disturbed.py", "disturbed", "-xn[4-5]", FAST_CLOCK[0], steps=30, fault="node")
    expected = weights(c, submit(c, "train.py", "undisturbed", "-wn[4-5]", steps=30), "undisturbed")
    c.read("stuck", 240)
    use(c, "n2", 0)
    wait_until("the restart", 240, lambda: len(runs(c, job)) > 1, 0.5)
    equal([(run["nodes"], run["node"]) for run in runs(c, job)], [("n[1-2]", "n2"), ("n[1,3]", None)], "the nodes of the runs")
    equal(weights(c, job, "disturbed"), expected, "the weights")
    equal((causes(c, job), first_steps(c)), (["hang", "completed"], [0, 10]), "the runs and their first steps")


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_timeouts(t):
    """PyTorch's own time-outs, made short, end a failed rendezvous and a stuck rank before Muster's limits do."""
    c = start_cluster(t, nodes=4, controllers=1)
    job = submit(c, "disturbed.py", "disturbed", steps=30, fault="timeouts")
    expected = weights(c, submit(c, "train.py", "undisturbed", steps=30), "undisturbed")
    equal(weights(c, job, "disturbed"), expected, "the weights")
    equal(causes(c, job), ["failed", "failed", "completed"], "the runs")
    output = c.read("disturbed.out")
    for text in "1/2 clients joined", "Timed out waiting 2000ms", "rank 0 starts after step 10":
        check(text in output, "%r is not in the output: %s", text, output)


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_lightning(t):
    """The page's lines for Lightning: a stuck run resumes from its checkpoint, and a slow checkpoint is no hang."""
    c = start_cluster(t, nodes=1, controllers=1)
    blocks = re.findall(r"```python\n(.*?)```", pathlib.Path(TOP, "deploy/docs/training.md").read_text(), re.S)
    c.script("import os, time, warnings, lightning, torch\n" + "".join(blocks) + LIGHTNING, "fit.py")
    job = c.sbatch("--mem=1500M", "--idle-progress=0:08", "-o", "out", "--open-mode=append", "--wrap", "exec %s -u fit.py" % PYTHON,
                   user=USER, env=ENVIRONMENT)
    wait_until("the end", 400, lambda: shown(c, "job", job)["JobState"] in ("COMPLETED", "FAILED"), 0.5)
    equal(causes(c, job), ["hang", "completed"], c.read("out"))
    equal(re.findall(r"starts after step (\d+)", c.read("out")), ["0", "10"], "the first step of each run")
    check(runs(c, job)[0]["checkpoint_sec"] and os.path.exists(c.home + "/slow"), "no checkpoint was reported, or none was slow")


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_before_maintenance(t):
    """After a GPU fault, the restart asks only for the time that is left, and so fits before a maintenance."""
    c = start_cluster(t)
    expected = weights(c, submit(c, "train.py", "undisturbed"), "undisturbed")
    training = Training(c)
    node, _ = training.advance()[0]
    # The maintenance begins 30 s after the run's limit. Once the run is older than that, the whole limit no longer fits.
    wait_until("a run of 32 s", 60, lambda: shown(c, "job", training.job)["RunTime"] >= "00:00:32", 1)
    end = datetime.datetime.fromisoformat(shown(c, "job", training.job)["EndTime"]) + datetime.timedelta(seconds=30)
    c.run("scontrol", "create", "reservationname=repair", "starttime=" + end.isoformat(), "duration=600", "nodes=ALL", "users=root",
          "flags=maint").ok()
    break_gpu(c, node)
    training.restarts()
    restart = shown(c, "job", training.job)
    check(restart["TimeLimit"] < "03:59:30" and restart["EndTime"] <= end.isoformat(), "the restart before %s: %s", end, restart)

    local.write(str(training.home / "gate"), str(STEPS + 1))
    equal(weights(c, training.job, "disturbed"), expected, "the weights")
    equal((causes(c, training.job), first_steps(c)), (["gpu_fault", "completed"], [0, 10]), "the runs and their first steps")
    c.check_history()


@test(sizes="full", build="plain", seconds=900, host="network", prolog=False)
def test_training_on_trial_cluster(t):
    """The example as it stands, on a cluster with the defaults of local-cluster. With -t 2 it is warned, saves and resumes."""
    install_pytorch()
    isolation.enter_private_network()
    tool, trial, home = os.path.join(TOP, "deploy/local-cluster"), t.dir + "/trial", t.dir + "/home"
    shutil.copytree(os.path.join(TOP, "deploy/examples"), home)
    subprocess.run([tool, "up", trial], check=True, stdout=subprocess.DEVNULL)
    t.after.append(lambda: subprocess.run([tool, "down", trial], check=True, stdout=subprocess.DEVNULL))

    def shell(line):
        done = subprocess.run(["bash", "-ec", ". %s/env.sh; PATH=$PATH:%s/bin; %s" % (trial, PREFIX, line)], cwd=home, text=True,
                              capture_output=True, timeout=400)
        check(done.returncode == 0, "%s: %s%s", line, done.stdout, done.stderr)
        return done.stdout

    def saved_step():
        return int(shell("%s -c '%s' model.pt" % (PYTHON, WEIGHTS.replace("'", '"'))).split()[0])

    output = shell("sbatch train.sbatch; muster logs -f 1; muster wait 1")
    check("rank 1 starts after step 0" in output, "the first job: %s", output)
    equal(saved_step(), 1000, "the last step")

    shell("sbatch -t 2 train.sbatch train.py model.pt 100000000")
    wait_until("the requeue", 240, lambda: "Restarts=1" in shell("scontrol show job 2"), 1)
    first = shell("sacct -DXnP -j 2 -o State").split()[0]
    saved = saved_step()
    check(first == "REQUEUED" and saved > 1000, "the first run is %s at step %d", first, saved)
    shell("scontrol update jobid=2 starttime=now")
    wait_until("the second run", 240, lambda: "rank 0 starts after step %d" % saved in shell("muster logs 2"), 1)
    shell("scancel 2")
