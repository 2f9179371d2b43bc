"""GPUs, found through a library that answers as NVML does (tests/exec/fake_nvml.c): what is known of them, what a job is told, what
happens when one fails, what is counted."""
import fcntl
import json
import os
import signal

from harness import USER, Skip, check, equal, local, test, wait_until
from test_containers import bundle, oci, runtime
from test_steps import settle
from upgrades import start_previous, upgrade

SHOW = "echo cuda=$CUDA_VISIBLE_DEVICES nvidia=$NVIDIA_VISIBLE_DEVICES rocr=${ROCR_VISIBLE_DEVICES-none} job=$SLURM_JOB_GPUS on=$SLURM_GPUS_ON_NODE"
# The tests that have this setting read from NVIDIA_VISIBLE_DEVICES which cards a process has.
WITH_UUIDS = {"SlurmctldParameters": "export_nvidia_visible_devices"}


def cluster(t, nvml=8, settings=None, **options):
    try:
        return t.cluster(controllers=1, gpus=0, nvml=nvml,
                         settings={"SelectTypeParameters": "CR_Core_Memory", "MusterHeartbeat": "2", **(settings or {})}, **options)
    except local.Trouble as trouble:
        if "stand in" in str(trouble):
            raise Skip(str(trouble))
        raise


def cards(c, node, change):
    """Puts what CHANGE makes of NODE's cards into their place."""
    path = os.path.join(local.gpu_root(c.c, node), "cards")
    with open(path) as f:
        text = f.read()
    local.write(path, change(text))


def shown(c, *words):
    """A record of scontrol as a dictionary; the last value of a key."""
    return dict(word.split("=", 1) for word in c.run("scontrol", "-o", "show", *words).ok().out.split() if "=" in word)


def drained(c, node, reason, *options):
    """Waits until NODE is drained for REASON."""
    def look():
        out = c.run("scontrol", "show", "node", node, *options).ok().out
        return "DRAIN" in out and reason in out
    wait_until("%s drained for %s" % (node, reason), 60, look)


def rescan(c):
    """What systemctl reload does."""
    os.kill(local.child_of(c.c, "n1"), signal.SIGHUP)


def resume(c, idle=True):
    wait_until("the repaired node to be resumed", 60, lambda: c.run("scontrol", "update", "nodename=n1", "state=resume").code == 0)
    if idle:
        c.wait_idle()


@test()
def test_gpus(t):
    """Inventory by scontrol, JSON and the agent's -G; links choose the cards; the variables; the fence; parts of a card; too few cards."""
    c = cluster(t, nodes=1, cpus=8, settings=WITH_UUIDS)
    out = c.run("scontrol", "show", "node", "n1", "-d").ok().out
    check("Gres=gpu:h100:8(S:0-7)" in out and "GresDrain=N/A" in out, "the node's gres: %s", out)
    check("GresIdx=gpu:5 UUID=GPU-00000005 PCI=00000000:15:00.0 File=/dev/nvidia5 Memory=81559M Cores=4-7 Links=0,0,0,0,6,-1,6,6" in out,
          "card 5 of %s", out)
    node = json.loads(c.run("scontrol", "show", "node", "n1", "--json").ok().out)["nodes"][0]
    equal([(d["uuid"], d["links"][:4], d["files"]) for d in node["gres_devices"][:1]], [("GPU-00000000", [-1, 6, 6, 6], ["/dev/nvidia0"])], "in JSON")
    agent = local.describe(c.c, "n1")["env"]
    out = c.run("muster-agent", "-G", "-N", "n1", "--emulate", env=agent).ok().out.splitlines()
    equal(len(out), 8, "lines of -G")
    check(out[4].startswith("Gres Name=gpu Type=h100 Count=1 Index=4 File=/dev/nvidia4 Cores=4-7 CoreCnt=8 Links=0,0,0,0,-1,6,6,6 Flags=HAS_FILE,HAS_TYPE,ENV_NVML"),
          "-G says %s", out[4])
    check("Found gpu:nvidia_h100_80gb_hbm3:8 with AutoDetect=nvml" in c.run("muster-agent", "-C", env=agent).ok().out, "-C finds no cards")
    # One card in the first group is taken: four that belong together come from the second.
    hold = c.sbatch("--gres=gpu:1", "-o", "hold", "--wrap", "echo held; sleep 1000", user=USER)
    wait_until("the first job", 60, lambda: "held" in c.read("hold", 60))
    devices = " ".join("%s/dev/nvidia%d" % (local.gpu_root(c.c, "n1"), k) for k in range(8))
    tries = "for d in %s; do (: <> $d) 2>/dev/null && printf ' %%s' ${d##*nvidia}; done; echo" % devices
    job = c.sbatch("--gres=gpu:h100:4", "-o", "four", "--wrap", SHOW + "; " + tries + "; srun --gres=gpu:1 sh -c 'echo step=$CUDA_VISIBLE_DEVICES of=$SLURM_STEP_GPUS on=$SLURM_GPUS_ON_NODE'", user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "the job with four cards")
    equal(c.read("four").splitlines(),
          ["cuda=0,1,2,3 nvidia=GPU-00000004,GPU-00000005,GPU-00000006,GPU-00000007 rocr=none job=4,5,6,7 on=4", " 4 5 6 7", "step=0 of=4 on=1"], "four cards")
    check("GRES=gpu:h100:4(IDX:4-7)" in c.run("scontrol", "show", "job", job, "-d").ok().out, "scontrol shows other cards")
    c.run("scancel", hold).ok()
    # Its node has released it, not only said how it ended: the node's devices are about to change.
    wait_until("the first job's release", 60, lambda: shown(c, "job", hold)["JobState"] == "CANCELLED")
    # The same cards, one in three parts, and one fewer than the file says.
    parts = "".join("part card=0 uuid=MIG-%d gi=%d ci=0 name=NVIDIA_H100_80GB_HBM3_MIG_1g.10gb mem=9728\n" % (k, 7 + k) for k in range(3))
    c.stop("n1")
    root = local.gpu_root(c.c, "n1")
    os.makedirs(root + "/proc/driver/nvidia-caps")
    os.makedirs(root + "/dev/nvidia-caps")
    local.write(root + "/proc/driver/nvidia-caps/mig-minors", "".join("gpu0/gi%d/access %d\ngpu0/gi%d/ci0/access %d\n" % (7 + k, 2 * k, 7 + k, 2 * k + 1) for k in range(3)))
    for k in range(6):
        os.link("%s/dev/nvidia%d" % (root, k + 1), "%s/dev/nvidia-caps/nvidia-cap%d" % (root, k))
    cards(c, "n1", lambda text: text.replace(" mem", " mig=1 mem", 1) + parts)
    local.write(os.path.join(c.dir, "muster.conf"), open(os.path.join(c.dir, "muster.conf")).read().replace("Gres=gpu:h100:8", "Gres=gpu:1g.10gb:3,gpu:h100:7"))
    c.run("scontrol", "reconfigure").ok()
    c.start("n1")
    c.wait_idle()
    job = c.sbatch("-n2", "--gres=gpu:1g.10gb:2", "-o", "parts", "--wrap", SHOW + "; srun -n2 --gpus-per-task=1 sh -c 'echo $CUDA_VISIBLE_DEVICES' | sort", user=USER)
    equal(settle(c, job), ("COMPLETED", "0:0"), "the job with parts")
    equal(c.read("parts").splitlines(), ["cuda=MIG-0,MIG-1 nvidia=MIG-0,MIG-1 rocr=none job=0,1 on=2", "MIG-0", "MIG-1"], "parts of a card")
    c.stop("n1")
    cards(c, "n1", lambda text: text.replace(parts.splitlines()[2], ""))
    c.start("n1")
    drained(c, "n1", "gres/gpu count reported lower than configured (9 < 10)")
    check("INVAL" in c.run("sinfo", "-h", "-N", "-o", "%T").ok().out.upper(), "sinfo: %s", c.run("sinfo", "-h", "-N", "-o", "%T").out)
    c.check_history()


@test(sizes="ci full")
def test_gpu_faults(t):
    """A fatal Xid and a card that disappears drain their node by cause and are said in their jobs, which go on; use is counted."""
    c = cluster(t, nodes=1, cpus=8)
    work = "echo began >&2; echo $$ > pid.%s; while [ ! -e go ]; do sleep 0.1; done"
    jobs = [c.sbatch("--gres=gpu:2", "-c1", "--mem=50", "-o", "out.%d" % k, "--wrap", work % k, user=USER) for k in range(3)]
    pids = [wait_until("job %d" % k, 60, lambda: c.read("pid.%d" % k, 60).strip()) for k in range(3)]
    # Three megabytes more each second would not be seen for sure; what stays is.
    cards(c, "n1", lambda text: text + "use card=0 pid=%s mem=512 util=37\nuse card=1 pid=%s mem=256 util=20\n" % (pids[0], pids[0]))

    def used():
        done = c.run("sstat", "-n", "-P", "-j", "%d.batch" % jobs[0], "-o", "TRESUsageInMax")
        return done.code == 0 and "gres/gpumem=786432K,gres/gpuutil=57" in done.out
    wait_until("sstat's figures", 60, used)
    # An error of a program on its card is nothing; one of the card is.
    cards(c, "n1", lambda text: text + "xid card=1 code=31\nxid card=3 code=79\n")
    drained(c, "n1", "gpu 3: Xid 79 (GPU-00000003)")
    state = c.run("scontrol", "show", "node", "n1", "-d").ok().out
    check("GresDrain=gpu:h100:1(IDX:3)" in state and "Fault=Xid 79" in state, "the node's devices: %s", state)
    wait_until("the word in job 1's output", 60, lambda: "slurmstepd: error: GPU 3 (GPU-00000003) of node n1: Xid 79" in c.read("out.1"))
    check("SystemComment=node n1, gpu 3 (GPU-00000003): Xid 79" in c.run("scontrol", "show", "job", jobs[1]).ok().out, "scontrol show job does not say it")
    check("gpu 3 (GPU-00000003): Xid 79" in c.run("scontrol", "show", "job", jobs[1], "--trail").ok().out, "the trail does not say it")
    cards(c, "n1", lambda text: text + "lost card=5\n")
    wait_until("the word in job 2's output", 60, lambda: "GPU 5 (GPU-00000005) of node n1: device no longer present" in c.read("out.2"))
    check("GPU" not in c.read("out.0"), "a job with healthy cards was told of them: %s", c.read("out.0"))
    equal({row[0] for row in c.states(*jobs).values()}, {"RUNNING"}, "jobs after faults")
    open(os.path.join(c.home, "go"), "w").close()
    equal([settle(c, job) for job in jobs], [("COMPLETED", "0:0")] * 3, "ends")
    done = c.run("sacct", "-n", "-P", "-j", jobs[0], "-o", "JobID,TRESUsageInMax").ok().out
    check("gres/gpumem=786432K,gres/gpuutil=57" in done, "sacct: %s", done)
    held = [2 * int(c.run("sacct", "-nXP", "-j", job, "-o", "ElapsedRaw").ok().out) for job in jobs]
    report = c.run("sreport", "-nP", "-t", "seconds", "cluster", "UnusedDevices", "format=used,unused", "start=now-1hour", "end=now+1hour")
    total, unused = map(int, report.ok().out.split("|"))
    equal(total, sum(held), "GPU seconds held")
    check(held[1] <= unused < total, "%d of %s GPU seconds were idle, and only the first job worked", unused, held)
    check("Xid 79" in c.run("sacct", "-X", "-n", "-P", "-j", jobs[1], "-o", "SystemComment").ok().out, "sacct does not say it")
    c.run("scontrol", "update", "nodename=n1", "state=undrain").refused("gpu 3 of node n1 is at fault")
    cards(c, "n1", lambda text: "".join(line for line in text.splitlines(True) if not line.startswith(("xid", "lost"))))
    rescan(c)
    resume(c)
    c.check_history()


def start_holder(c, name, then="true"):
    """A running job with one GPU that does THEN and ends once the file go.NAME exists."""
    job = c.sbatch("--gres=gpu:1", "--mem=50", "-o", name, "--wrap",
                   "echo held $SLURM_JOB_GPUS; while [ ! -e go.%s ]; do sleep 0.1; done; %s" % (name, then), user=USER)
    wait_until("job " + name, 60, lambda: "held" in c.read(name, 60))
    return job


def finish(c, name, job):
    open(os.path.join(c.home, "go." + name), "w").close()
    equal(settle(c, job), ("COMPLETED", "0:0"), "job " + name)
    return c.read(name).splitlines()


def uuids(c):
    node = json.loads(c.run("scontrol", "show", "node", "n1", "--json").ok().out)["nodes"][0]
    return [(d["uuid"][-1], d["files"][0][-1]) for d in node.get("gres_devices", [])]


@test(sizes="ci full")
def test_gpu_identity(t):
    """Indices follow UUIDs through a lost card, a restart, a late driver and new minor numbers; other devices open; no confinement."""
    c = cluster(t, nvml=4, nodes=1, cpus=4, settings=WITH_UUIDS)
    dev = local.gpu_root(c.c, "n1") + "/dev"
    tries = "echo $NVIDIA_VISIBLE_DEVICES $CUDA_VISIBLE_DEVICES; for d in %s/nvidia*; do (: <> $d) 2>/dev/null && basename $d; done; true" % dev
    first, second = start_holder(c, "first"), start_holder(c, "second", "srun sh -c '%s'" % tries)
    made = local.stand_in_devices(c.dir, "late", 5)
    os.rename(made[4], dev + "/nvidia-uvm")
    c.stop("n1")
    lines = local.cards(4, 4).splitlines(True)
    cards(c, "n1", lambda text: text + "lost card=0\n")
    c.start("n1")
    drained(c, "n1", "gpu 0: device no longer present (GPU-00000000)")
    equal(finish(c, "second", second), ["held 1", "GPU-00000001 0", "nvidia-uvm", "nvidia1"], "a step after the loss of another card")
    finish(c, "first", first)
    cards(c, "n1", lambda text: "".join(lines))
    rescan(c)
    resume(c)
    # As after a reboot: the driver comes late, and lists the cards in another order with other minor numbers.
    c.stop("n1")
    cards(c, "n1", lambda text: "")
    local.write(os.path.join(c.dir, "cgroup.conf"), "ConstrainDevices=no\n")
    c.start("n1")
    drained(c, "n1", "gres/gpu count reported lower than configured (0 < 4)")
    cards(c, "n1", lambda text: "".join(lines[k].replace("minor=%d" % k, "minor=%d" % m) for m, k in enumerate((2, 0, 1, 3))))
    c.wait_idle()
    equal(uuids(c), [("0", "1"), ("1", "2"), ("2", "0"), ("3", "3")], "UUID and minor number by index")
    first = start_holder(c, "third")
    out = c.run("srun", "--gres=gpu:1", "--mem=50", "sh", "-c", "echo $NVIDIA_VISIBLE_DEVICES $CUDA_VISIBLE_DEVICES $CUDA_DEVICE_ORDER", user=USER).ok().out
    equal(out.split(), ["GPU-00000001", "1", "PCI_BUS_ID"], "the variables without confinement")
    finish(c, "third", first)
    c.check_history()


@test()
def test_gpu_reset(t):
    """Xids drain by the catalog and the keys, without waiting for a heartbeat; an epilog resets a GPU while another is in use."""
    epilog = os.path.join(t.dir, "epilog")
    local.write(epilog, '#!/bin/sh\nflock -n -x "$(cat $0.cards).$CUDA_VISIBLE_DEVICES" echo reset $CUDA_VISIBLE_DEVICES >> $0.out; true\n')
    os.chmod(epilog, 0o755)
    c = cluster(t, nvml=4, nodes=1, cpus=4, settings={"Epilog": epilog, "MusterHeartbeat": "90", "MusterXidDrain": "92", "MusterXidIgnore": "119"})
    root = local.gpu_root(c.c, "n1")
    local.write(epilog + ".cards", root + "/cards")
    c.stop("n1")
    os.mkfifo(root + "/dev/kmsg")
    c.start("n1")
    c.wait_idle()

    def is_open(card):
        with open("%s/cards.%d" % (root, card)) as f:
            try:
                fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False
    first, second = start_holder(c, "first"), start_holder(c, "second")
    wait_until("the agent to hold the cards in use, and no other", 60, lambda: [is_open(k) for k in range(4)] == [True, True, False, False])
    cards(c, "n1", lambda text: text + "xid card=0 code=63\nxid card=0 code=94\necc card=0 count=1\nxid card=0 code=119\nxid card=1 code=109\n")
    drained(c, "n1", "Reason=gpu 1: Xid 109 (GPU-00000001)")
    c.run("scontrol", "update", "nodename=n1", "state=undrain").refused("gpu 1 of node n1")
    cards(c, "n1", lambda text: text.replace("xid card=1 code=109\n", ""))
    finish(c, "second", second)
    wait_until("the epilog", 60, lambda: os.path.exists(epilog + ".out") and open(epilog + ".out").read() == "reset 1\n")
    resume(c, idle=False)
    equal(finish(c, "first", first), ["held 0"], "the output of the job on the other card")
    c.wait_idle()
    # The kernel log tells of cards that are not open.
    with open(root + "/dev/kmsg", "w") as log:
        log.write("4,1,1,-;NVRM: Xid (PCI:0000:10:00): 13, pid=1\n4,2,2,-;NVRM: Xid (PCI:0000:12:00): 92, High single-bit ECC error rate\n")
    drained(c, "n1", "Reason=gpu 2: Xid 92 (GPU-00000002)")
    c.check_history()


@test(sizes="ci full")
def test_gpu_unconfined_container(t):
    """With ConstrainDevices=no a container gets the device file of its GPU, and no other."""
    path = bundle(t)
    begin = runtime(t, path)
    c = t.cluster(controllers=1, nodes=1, gpus=2)
    oci(c, t, begin)
    c.stop("n1")
    local.write(os.path.join(c.dir, "cgroup.conf"), "ConstrainDevices=no\n")
    c.start("n1")
    c.wait_idle()
    look = "for d in %s/dev/n1-gpu0 %s/dev/n1-gpu1; do (: <$d) 2>/dev/null && basename $d; done; true" % (c.dir, c.dir)
    equal(c.run("srun", "--gres=gpu:1", "sh", "-c", look, user=USER).ok().out.split(), ["n1-gpu0", "n1-gpu1"], "devices outside a container")
    wait_until("the first job's end", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.run("srun", "--gres=gpu:1", "--container=" + path, "sh", "-c", look, user=USER).ok().out.split(), ["n1-gpu0"], "devices inside")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_gpu_upgrade(t):
    """A job of the previous release and one of the new agent each open their own GPU, and the devices that are no GRES."""
    c, new_build = start_previous(t, gpus=2, settings={"SelectTypeParameters": "CR_Core_Memory"})
    if len(local.stand_in_devices(c.dir, "other", 3)) < 3:
        raise Skip("this kernel has too few devices that may stand in for GPUs")
    look = "for d in n1-gpu0 n1-gpu1 other-gpu2; do (: <> %s/dev/$d) 2>/dev/null && printf \"$d \"; done; echo" % c.dir
    old = start_holder(c, "old", "%s; srun sh -c '%s'" % (look, look))
    upgrade(c, "n1", new_build)
    equal(finish(c, "new", start_holder(c, "new", look)), ["held 1", "n1-gpu1 other-gpu2 "], "a new job")
    equal(finish(c, "old", old), ["held 0", "n1-gpu0 other-gpu2 ", "n1-gpu0 other-gpu2 "], "the old job and its new step")
