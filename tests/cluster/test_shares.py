"""Shards and MPS on the fake NVML's GPUs, and --segment and --exclusive=topo through the commands."""
import json
import os

from harness import USER, check, equal, local, test, wait_until
from test_gpus import WITH_UUIDS, cards, cluster, drained, shown
from test_steps import settle
from test_upgrade import wait_upgraded
from upgrades import previous_build, upgrade

SHOW = ("echo cuda=${CUDA_VISIBLE_DEVICES-none} uuid=${NVIDIA_VISIBLE_DEVICES-none} shards=${SLURM_SHARDS_ON_NODE-none} "
        "mps=${CUDA_MPS_ACTIVE_THREAD_PERCENTAGE-none}")
WAIT = "while [ ! -e %s ]; do sleep 0.1; done"


def append(c, name, text):
    with open(os.path.join(c.dir, name), "a") as f:
        f.write(text)


def with_shares(t, shares, gres_conf="", settings=None):
    """One node with two GPUs, and a script `show` that prints a process's variables and the GPUs that it can open."""
    c = cluster(t, nvml=2, nodes=1, cpus=8, start=False,
                settings={"GresTypes": "gpu,shard,mps", "AccountingStorageTRES": "gres/gpu,gres/shard", **WITH_UUIDS, **(settings or {})})
    conf = local.default_conf(c.c)[0].replace("Gres=gpu:h100:2", "Gres=gpu:h100:2," + shares)
    local.write(os.path.join(t.dir, "shares.conf"), conf)
    local.up(c.c, os.path.join(t.dir, "shares.conf"), 120)
    if gres_conf:
        append(c, "gres.conf", gres_conf)
        c.run("scontrol", "reconfigure").ok()
    tries = "for k in 0 1; do (: <> %s/dev/nvidia$k) 2>/dev/null && printf $k; done" % local.gpu_root(c.c, "n1")
    local.write(os.path.join(c.home, "show"), "#!/bin/sh\n%s opens=$(%s)\n" % (SHOW, tries), 0o755)
    return c


def started(c, name, *options, then=""):
    """A job that shows what it has in the file NAME, waits for the file NAME.go, and runs THEN."""
    job = c.sbatch(*options, "--mem=50", "-o", name, "--wrap", "./show; " + WAIT % (name + ".go") + "; " + (then or "true"), user=USER)
    wait_until("the output of " + name, 60, lambda: "opens=" in c.read(name, 60))
    return job


def check_capture(t, c, job):
    """The decision that started JOB is made again from its anonymized state."""
    path = os.path.join(t.dir, "job.cap")
    wait_until("the job in the database on disk", 60, lambda: c.run("muster", "capture", job, path).code == 0, 0.3)
    c.run("muster", "capture", "check", path).ok()


def finish(c, name, job):
    open(os.path.join(c.home, name + ".go"), "w").close()
    equal(settle(c, job), ("COMPLETED", "0:0"), "the job " + name)
    return c.read(name).splitlines()


@test()
def test_shards(t):
    """A job opens only the GPU of its shards, also after an agent restart and a reconfiguration; a whole GPU waits for them."""
    c = with_shares(t, "shard:8")
    steps = "srun -n1 ./show; srun -n1 --gres=shard:1 ./show; srun -n1 --gres=none ./show; srun -n1 --gres=shard:4 true; true"
    first = started(c, "first", "--gres=shard:2")
    second = started(c, "second", "--gres=shard:h100:3", then=steps)
    whole = c.sbatch("--gres=gpu:2", "--mem=50", "-o", "whole", "--wrap", "./show", user=USER)
    wait_until("the reason of the job with whole GPUs", 60, lambda: shown(c, "job", whole)["Reason"] == "Resources")
    why = c.run("muster", "why", whole).ok().out
    check("devices" in why and str(first) in why, "muster why: %s", why)
    equal(c.run("sinfo", "-h", "-O", "GresUsed:80").ok().out.strip(), "gpu:h100:0(IDX:N/A),shard:h100:5(2/4,3/4)", "GresUsed")
    check("GRES=shard:3(0/4,3/4)" in c.run("scontrol", "show", "job", second, "-d").ok().out, "scontrol shows another GPU")
    check_capture(t, c, second)
    c.stop("n1")
    c.start("n1")
    c.wait_registered()
    c.run("scontrol", "reconfigure").ok()
    append(c, "gres.conf", "Name=shard Count=2 File=/dev/nvidia0\nName=shard Count=6 File=/dev/nvidia1\n")
    c.run("scontrol", "reconfigure").refused("Node n1 has jobs")
    lines = finish(c, "second", second)
    equal(lines[:4], ["cuda=0 uuid=GPU-00000001 shards=3 mps=none opens=1"] * 2 +
          ["cuda=0 uuid=GPU-00000001 shards=1 mps=none opens=1", "cuda=none uuid=none shards=none mps=none opens="],
          "the script and its steps")
    check("Invalid generic resource" in lines[4], "a step with more shards than its job: %s", lines[4:])
    equal(c.states(whole)[whole][0], "PENDING", "the job with whole GPUs beside one with shards")
    equal(finish(c, "first", first), ["cuda=0 uuid=GPU-00000000 shards=2 mps=none opens=0"], "the first job")
    equal(settle(c, whole), ("COMPLETED", "0:0"), "the job with whole GPUs")
    equal(c.read("whole"), "cuda=0,1 uuid=GPU-00000000,GPU-00000001 shards=none mps=none opens=01\n", "whole GPUs")
    tres = c.run("sacct", "-nXP", "-j", second, "-o", "AllocTRES").ok().out
    check("gres/shard=3" in tres and "gres/gpu" not in tres, "accounting: %s", tres)
    c.wait_idle()
    c.run("scontrol", "reconfigure").ok()
    six = started(c, "six", "--gres=shard:6")
    cards(c, "n1", lambda text: text + "xid card=1 code=79\n")
    drained(c, "n1", "gpu 1: Xid 79 (GPU-00000001)")
    wait_until("the fault in the job's output", 60, lambda: "GPU 1 (GPU-00000001) of node n1: Xid 79" in c.read("six"))
    finish(c, "six", six)
    c.run("sbatch", "--gres=shard:1", "--gpus=1", "--wrap", "true").refused("cannot be combined with whole GPUs")
    c.check_history()


@test(sizes="ci full")
def test_shards_of_tasks(t):
    """With shards on several GPUs, each task sees the GPU of its own."""
    c = with_shares(t, "shard:8", settings={"SelectTypeParameters": "CR_Core_Memory,MULTIPLE_SHARING_GRES_PJ"})

    def uuids(*options):
        out = c.run("srun", "--mem=50", "-l", *options, "printenv", "NVIDIA_VISIBLE_DEVICES", user=USER).ok().out
        return sorted(out.replace("GPU-0000000", "").splitlines())
    equal(uuids("--gres=shard:6"), ["0: 0,1"], "six shards of one task")
    equal(uuids("-n3", "--tres-per-task=gres/shard:2"), ["0: 0", "1: 0", "2: 1"], "two shards for each task")
    equal(uuids("-n2", "--tres-per-task=gres/shard:1", "--gres-flags=one-task-per-sharing"), ["0: 0", "1: 1"], "one task on each GPU")
    equal(uuids("-n2", "--tres-per-task=gres/shard:3", "--tres-bind=gres/shard:none"), ["0: 0,1", "1: 0,1"], "no binding")
    equal(uuids("-n2", "--gres=shard:8", "--tres-bind=gres/shard:per_task:4"), ["0: 0", "1: 1"], "binding by count")


@test(sizes="ci full")
def test_mps(t):
    """The percentage follows the count of the GPU, and the Prolog is told the GPU's index on the node."""
    prolog = os.path.join(t.dir, "prolog")
    local.write(prolog, "#!/bin/sh\n(%s) > %s/prolog.$SLURM_JOB_ID\n" % (SHOW, t.dir), 0o755)
    c = with_shares(t, "mps:1400", "Name=mps Count=100 File=/dev/nvidia0\nName=mps Count=1300 File=/dev/nvidia1\n", {"Prolog": prolog})
    job = started(c, "mps", "--gres=mps:200", then="srun --gres=mps:130 ./show")
    equal(finish(c, "mps", job), ["cuda=0 uuid=GPU-00000001 shards=none mps=%d opens=1" % percent for percent in (15, 10)],
          "200 and 130 of 1300")
    with open(os.path.join(t.dir, "prolog.%d" % job)) as f:
        equal(f.read(), "cuda=1 uuid=GPU-00000001 shards=none mps=15\n", "the Prolog")


@test(sizes="ci full")
def test_segments(t):
    c = t.cluster(controllers=1, nodes=4, gpus=0)
    append(c, "muster.conf", "TopologyPlugin=topology/block\n")
    c.run("sbatch", "--test-only", "-N3", "--segment=2", "--wrap", "true").ok()
    local.write(os.path.join(c.dir, "topology.conf"), "BlockName=b1 Nodes=n[1-2]\nBlockName=b2 Nodes=n[3-4]\nBlockSizes=2,4\n")
    c.run("scontrol", "reconfigure").ok()
    c.run("sbatch", "-N3", "--segment=2", "--wrap", "true").refused("must be a multiple of --segment=2")
    c.run("sbatch", "--segment=0", "--wrap", "true").refused("--segment")
    alone = c.sbatch("--exclusive=topo", "--wrap", WAIT % "alone.go", user=USER)
    wait_until("the job with its own block", 60, lambda: shown(c, "job", alone)["JobState"] == "RUNNING")
    equal(shown(c, "job", alone)["OverSubscribe"], "TOPO", "OverSubscribe")
    equal(json.loads(c.run("squeue", "--json", "-j", alone).ok().out)["jobs"][0]["shared"], ["topo"], "shared in JSON")
    where = ["-N2-4", "--segment=2", "printenv", "SLURM_JOB_NODELIST"]
    equal(c.run("srun", *where, user=USER).ok().out.split(), ["n[3-4]"] * 2, "srun beside the job")
    check_capture(t, c, alone + 1)
    open(os.path.join(c.home, "alone.go"), "w").close()
    settle(c, alone)
    c.wait_idle()
    equal(c.run("salloc", *where, user=USER).ok().out, "n[1-4]\n", "salloc on the idle cluster")
    partition = shown(c, "partition")["PartitionName"]
    c.run("scontrol", "update", "PartitionName=" + partition, "ExclusiveTopo=yes").ok()
    equal(shown(c, "partition")["ExclusiveTopo"], "YES", "the partition")
    c.run("scontrol", "update", "PartitionName=" + partition, "ExclusiveTopo=maybe").refused("")


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_shards_upgrade(t):
    """Controllers of two versions agree on a configuration with shards and blocks. A job of the previous release keeps its shards."""
    c = t.cluster(controllers=3, nodes=1, gpus=2, settings={"GresTypes": "gpu,shard", "TopologyPlugin": "topology/block"}, start=False)
    new_build, c.c["build"] = c.c["build"], previous_build()
    conf = local.default_conf(c.c)[0].replace("Gres=gpu:test:2", "Gres=gpu:test:2,shard:8") + "BlockName=b Nodes=n1\nBlockSizes=1\n"
    local.write(os.path.join(t.dir, "shares.conf"), conf)
    local.up(c.c, os.path.join(t.dir, "shares.conf"), 120)
    local.link_programs(new_build, t.dir)
    new_commands = {"PATH": t.dir + "/bin:" + os.environ["PATH"]}
    old = c.sbatch("--gres=shard:3", "--mem=50", "-o", "old", "--wrap", "echo began; %s; srun sh -c '%s'" % (WAIT % "old.go", SHOW),
                   user=USER)
    wait_until("the job of the release", 60, lambda: "began" in c.read("old", 60))
    upgrade(c, "c1", new_build)
    c.run("scontrol", "reconfigure", env=new_commands).ok()
    c.check_equal()
    for name in ("n1", "c2", "c3"):
        upgrade(c, name, new_build)
    wait_upgraded(c)
    c.run("srun", "--segment=1", "--mem=50", "true", env=new_commands).ok()
    equal(c.run("srun", "--gres=shard:2", "--mem=50", "sh", "-c", SHOW, user=USER, env=new_commands).ok().out,
          "cuda=0 uuid=none shards=2 mps=none\n", "a new job beside the old one")
    equal(finish(c, "old", old), ["began", "cuda=0 uuid=none shards=3 mps=none"], "the job of the release")
    c.wait_idle()
    c.run("scontrol", "reconfigure", env=new_commands).ok()
    equal(c.run("sinfo", "-ho", "%G").ok().out, "gpu:test:2,shard:test:8\n", "the idle node's resources")
    busy = c.sbatch("--gres=shard:1", "--mem=50", "-o", "busy", "--wrap", "echo began; " + WAIT % "busy.go", user=USER)
    wait_until("a job of the new version", 60, lambda: "began" in c.read("busy", 60))
    c.run("scontrol", "reconfigure").ok()  # by the released command
    finish(c, "busy", busy)
    c.c["build"] = new_build
    local.link_programs(new_build, c.dir)
