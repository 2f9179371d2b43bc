"""What happens to a GPU host over a year, short of a broken GPU: upgrades, resets, registration, MIG changes, row remapping."""
import contextlib
import json
import os
import pathlib
import re
import signal
import time

from harness import USER, check, equal, local, test, wait_until
from test_dynamic import start_head
from test_first_start import HEAD, STATES
from test_gpus import cards, cluster, drained, finish, shown
from test_resume import ENABLED, runs

UPGRADE = "upgraded driver=1\n"


def change(c, node, edit):
    cards(c, node, edit)
    os.kill(local.child_of(c.c, node), signal.SIGHUP)


@contextlib.contextmanager
def event(c, lines, *nodes):
    for node in nodes:
        change(c, node, lambda text: text + lines)
    yield
    for node in nodes:
        change(c, node, lambda text: text.replace(lines, ""))


def wait_in_service(c, *nodes):
    wait_until("the return of %s" % (nodes,), 60, lambda: not any("DRAIN" in shown(c, "node", node)["State"] for node in nodes))


def start_protected(c, name, node="n1"):
    job = c.sbatch("--gres=gpu:1", "--mem=50", "-w", node, "--requeue=expedite", "-o", name, "--wrap",
                   "echo began; until [ -e go.%s ]; do sleep 0.1; done; echo done" % name, user=USER)
    wait_until("job " + name, 60, lambda: "began" in c.read(name, 60))
    return job


@test(sizes="ci full", prolog=False)
def test_gpu_passing_states(t):
    """Each event keeps new jobs away, names its remedy, ends no run, and clears by itself."""
    c = cluster(t, nvml=2, nodes=1, cpus=2, settings=ENABLED)
    job = start_protected(c, "run")
    with event(c, UPGRADE, "n1"):
        drained(c, "n1", "gpus cannot be observed: the versions of the library and the kernel module differ; reboot the node")
        later = c.sbatch("--gres=gpu:1", "--mem=50", "--wrap", "true", user=USER)
        for words in ("sinfo", "-R", "-o", "%E"), ("muster", "why", later), ("muster", "doctor"):
            wait_until("the remedy in %s" % (words,), 60, lambda: "reboot the node" in c.run(*words).out)
        equal(c.states(later)[later][0], "PENDING", "a new job")
        c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=mistake").ok()
        c.run("muster", "undo", "--last", "--apply").ok()
    equal(c.wait_ended(later)[later][0], "COMPLETED", "that job afterwards")
    for lines, reason in (("fabric card=0 state=1\n", "gpu 0 not ready: the NVLink fabric is not ready; check nvidia-fabricmanager"),
                          ("resetting card=1 at=%d takes=900000\n" % (time.time() * 1000), "gpu 1 cannot be observed"),
                          ("xid card=0 code=94\nremap card=0 pending=1\nrecovery card=0 action=4\n", "gpu 0 not ready: reset required")):
        with event(c, lines, "n1"):
            drained(c, "n1", reason)
        wait_in_service(c, "n1")
    for instance in "", "part card=1 uuid=MIG-0 gi=3 ci=0 name=NVIDIA_H100_MIG_1g.10gb mem=9728\n":
        change(c, "n1", lambda text: text.replace("minor=1", "minor=1 mig=1") + instance)
        drained(c, "n1", "gpu 1 not ready: the MIG layout has changed")
        change(c, "n1", lambda text: text.replace(" mig=1", "").replace(instance, ""))
        wait_in_service(c, "n1")
    with event(c, UPGRADE, "n1"):  # The monitor has the old library, but a restarted agent has nothing.
        c.stop("n1")
        c.start("n1")
        drained(c, "n1", "reboot the node")
        wait_until("the restarted agent's scan", 60, lambda: "error 18" in log_of(c).rpartition("is stopping")[2])
    wait_in_service(c, "n1")
    equal(finish(c, "run", job), ["began", "done"], "the job's output")
    equal([run["cause"] for run in runs(c, job)], ["completed"], "its runs")


def log_of(c, node="n1"):
    return next(pathlib.Path(c.dir).glob("**/%s.log" % node)).read_text()


@test(sizes="ci full", prolog=False)
def test_gpu_start_waits(t):
    """A job waits for a GPU that its Prolog has reset. If that GPU stays so, the job moves and the node is drained."""
    prolog = t.dir + "/prolog"
    local.write(prolog, "#!/bin/sh\n[ ! -e $0.$SLURMD_NODENAME ] || . $0.$SLURMD_NODENAME\n", 0o755)
    c = cluster(t, nvml=1, nodes=2, settings={"Prolog": prolog, "AuthInfo": "cred_expire=1", **ENABLED})
    state = local.gpu_root(c.c, "n1") + "/cards"
    change(c, "n1", lambda text: text + "fabric card=0 state=3\n")
    c.stop("n1")
    c.start("n1")
    c.wait_idle()
    local.write(prolog + ".n1", "sed -i s/state=3/state=2/ " + state)
    job = c.sbatch("--requeue=expedite", "--gpus=1", "-wn1", "-o", "out", "--wrap", "grep fabric " + state, user=USER)
    wait_until("the cause in why", 60, lambda: "n1 delayed the start: gpu 0 not ready" in c.run("muster", "why", job).ok().out)
    cards(c, "n1", lambda text: text.replace("state=2", "state=3"))
    equal((c.wait_ended(job)[job][0], c.read("out"), len(runs(c, job))), ("COMPLETED", "fabric card=0 state=3\n", 1), "the job")
    c.wait_idle()

    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text() + "MusterGpuTimeout=2\n")
    c.run("scontrol", "reconfigure").ok()
    job = c.sbatch("--requeue=expedite", "--gpus=1", "-o", "moved", "--wrap", "echo on $SLURMD_NODENAME", user=USER)
    wait_until("the second run", 60, lambda: "on n2" in c.read("moved", 60))
    check("on n1" not in c.read("moved") and len(runs(c, job)) == 2, "the runs: %s", runs(c, job))
    # The GPU's grace period begins at its first sample, which follows the start of the job's.
    wait_until("the end of the GPU's grace period", 60, lambda: "the node will be drained" in log_of(c))
    change(c, "n1", lambda text: text.replace("state=2", "state=3"))
    wait_until("a healthy GPU", 60, lambda: "all GPUs are ready" in log_of(c).rpartition("will be drained")[2])
    drained(c, "n1", "gpu 0 not ready")


@test(sizes="ci full", prolog=False)
def test_gpu_persistence_off(t):
    """Every scan starts the registration anew. The node stays in service, and a job starts when its GPU has registered."""
    c = cluster(t, nvml=1, nodes=1)
    change(c, "n1", lambda text: text + "persistence card=0 mode=0\nfabric card=0 state=3 register=3000\n")
    wait_until("the warning", 60, lambda: "enable nvidia-persistenced" in log_of(c))
    check("not ready" not in log_of(c), "a scan has held the node")
    began = time.monotonic()
    equal(c.run("srun", "--gpus=1", "echo", "ran", user=USER).ok().out, "ran\n", "the job's output")
    check(time.monotonic() - began > 3, "the job did not wait for the registration")
    c.wait_idle()


@test(sizes="ci full", prolog=False)
def test_gpu_common_fault(t):
    """All GPUs ask for a reset for a while. No run ends, an alert is raised, and no node needs a resume."""
    c = cluster(t, nvml=1, nodes=2, settings=ENABLED)
    jobs = {node: start_protected(c, node, node) for node in ("n1", "n2")}
    with event(c, "recovery card=0 action=1\n", *jobs):
        wait_until("the alert", 60, lambda: "2 of 2 GPU nodes take no jobs" in c.run("muster", "doctor").out)
        time.sleep(5)  # A single node's run would have ended by now.
    wait_until("the end of the faults", 60, lambda: c.run("sinfo", "-hR").ok().out == "")
    for node, job in jobs.items():
        lines = finish(c, node, job)
        check(len(lines) == 3 and "reset required" in lines[1] and len(runs(c, job)) == 1, "the job on %s: %s", node, lines)


@test(sizes="ci full", prolog=False)
def test_gpu_host_requirements(t):
    """A dynamic Grace node registers what slurmd -C prints, and doctor names what its GPUs lack."""
    site, head = start_head(t, *HEAD, "GresTypes=gpu", "MaxNodeCount=2")
    root = pathlib.Path(t.dir, "gpu")
    for name, text in ("has_cpu", "0"), ("has_memory", "0,900"), ("node900/meminfo", "Node 900 MemTotal:  102400 kB"):
        path = root / "sys/devices/system/node" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text + "\n")
    (root / "dev").mkdir()
    os.rename(local.stand_in_devices(t.dir, "made", 1)[0], root / "dev/nvidia0")
    healthy = local.cards(1, 1) + "numa card=0 node=900\n"
    (root / "cards").write_text(healthy)
    env = "FAKE_NVML={0}/cards MUSTER_GPU_ROOT={0} LD_LIBRARY_PATH={1}/tests/exec/nvml ".format(root, local.find_build())
    head.write("/etc/slurm/gres.conf", "AutoDetect=nvml\n")
    head.run(env + "slurmd -Z --conf 'Port=7011 Gres=gpu:1'").ok()
    head.wait_output(STATES, "head:idle")
    whole, printed, registered = (int(re.search(r"RealMemory=(\d+)", head.run(command).ok().out)[1])
                                  for command in ("slurmd -C", env + "slurmd -C", "scontrol show node head"))
    equal((printed, registered), (whole - 100, whole - 100), "RealMemory as printed and as registered")
    head.stop("slurmd")
    os.symlink(os.readlink(site.bin + "/slurmd"), site.bin + "/muster-agent")
    head.configure(*HEAD, "GresTypes=gpu", "NodeName=head Port=7011 Gres=gpu:1")

    def findings(lines):
        (root / "cards").write_text(healthy + lines)
        found = json.loads(head.run(env + "muster doctor --json").out)["checks"]
        return [(row["status"], json.dumps(row)) for row in found if row["check"] == "gpus"]

    def expect(lines, status, words):
        found = findings(lines)
        check(len(found) == 1 and found[0][0] == status and words in found[0][1], "with %r, doctor finds %s", lines, found)
    expect("persistence card=0 mode=0\n", "warning", "enable nvidia-persistenced")
    expect(UPGRADE, "fault", "reboot the node")
    expect("fabric card=0 state=1\n", "warning", "check nvidia-fabricmanager")
    expect("fabric card=0 state=3 status=999\n", "fault", "fabric failed")
    (root / "dev/nvidia-nvswitch0").touch()
    expect("", "warning", "start nvidia-fabricmanager")
    (root / "proc/77").mkdir(parents=True)
    (root / "proc/77/comm").write_text("nv-fabricmanage\n")
    expect("", "ok", "1 of 1 GPUs")
