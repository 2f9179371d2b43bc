"""Racks whose node names do not follow the topology: the order of ranks, and an IMEX channel for each segment."""
import pathlib

from harness import USER, check, equal, local, test, wait_until
from test_gpu_nodes import put
from test_gpu_usage import wait_released
from test_gpus import cluster

RACKS = "BlockName=r1 Nodes=n2,n4\nBlockName=r2 Nodes=n1,n3\nBlockSizes=2,4\n"
FOUR = ("-N4", "--mem=50", "--segment=2")
PER_SEGMENT = "--network=unique-channel-per-segment"


def configure(c, lines):
    with pathlib.Path(c.dir, "muster.conf").open("a") as conf:
        conf.write(lines)
    c.run("scontrol", "reconfigure").ok()


def by_rank(c, *words):
    """srun returns before the nodes have released the job, which holds its channels until then."""
    ran = c.run("srun", "-l", "-J", "ranks", *words, user=USER).ok()
    wait_until("the nodes to release the job", 60, lambda: not c.run("squeue", "-h", "-n", "ranks").ok().out)
    return [line.split(": ", 1)[1] for line in sorted(ran.out.splitlines())]


@test(sizes="ci full")
def test_racks(t):
    c = cluster(t, nvml=2, nodes=4, settings={"SwitchType": "switch/nvidia_imex"})
    for node in "n1", "n2", "n3", "n4":
        put(c, node, "proc/devices", "Character devices:\n 60 nvidia-caps-imex-channels\n")
    local.write(c.dir + "/topology.conf", RACKS)
    configure(c, "TopologyPlugin=topology/block\n")
    names = ("printenv", "SLURMD_NODENAME")
    equal(by_rank(c, *FOUR, *names), ["n1", "n2", "n3", "n4"], "ranks by name")
    equal(by_rank(c, "-N2", "--mem=50", "--segment=1", "--spread-segments", *names), ["n1", "n2"], "spread segments")
    c.run("srun", "-N3", "--segment=1", "--spread-segments", "true").refused("Requested node configuration is not available")

    show = ("sh", "-c", "cd %s/dev/nvidia-caps-imex-channels && find . -type c -readable" % local.gpu_root(c.c, "$SLURMD_NODENAME"))
    first = c.sbatch(*FOUR, "--gres=gpu:1", PER_SEGMENT, "--consolidate-segments", "-o", "out", "--wrap", "echo up; sleep 900", user=USER)
    wait_until("the first job", 60, lambda: c.read("out", 60) == "up\n")
    check("ConsolidateSegments=Yes" in c.run("scontrol", "show", "job", first).out, "scontrol does not show the option")
    c.stop("c1")
    c.start("c1")
    equal(by_rank(c, *FOUR, "--gres=gpu:1", PER_SEGMENT, *show), ["./channel4", "./channel3"] * 2, "the segments of a second job")
    equal(by_rank(c, *FOUR, "--gres=gpu:1", *show), ["./channel3"] * 4, "without the option")
    c.run("scancel", first).ok()
    wait_released(c)

    configure(c, "TopologyParam=BlockAsNodeRank\n")
    equal(by_rank(c, *FOUR, *names), ["n2", "n4", "n1", "n3"], "ranks by block")
    equal(by_rank(c, *FOUR, "--gres=gpu:1", PER_SEGMENT, *show), ["./channel1"] * 2 + ["./channel2"] * 2, "channels by rank")
    script = "echo $SLURMD_NODENAME; scontrol show hostnames; srun -N2 printenv SLURM_STEP_NODELIST"
    c.run("sbatch", "-W", *FOUR, "-o", "order", "--wrap", script, user=USER).ok()
    equal(c.read("order").split(), ["n2", "n2", "n4", "n1", "n3"] + ["n[2,4]"] * 2, "the batch host, the node list and a step")
    c.check_history()
