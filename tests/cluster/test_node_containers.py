"""A plugin that starts one container for each node, as Pyxis does, finds all of the step's GPUs in it."""
from harness import USER, check, equal, local, test, wait_until
from test_gpus import cluster
from test_slurm_metrics import reconfigure
from test_spank import build, plug

# Each way to request and bind GPUs, and how many the step has on each of its nodes.
REQUESTS = {
    "-N1 -n4 --gres=gpu:4": [4],
    "-N1 -n4 --gpus-per-task=1": [4],
    "-N1 -n2 --gpus-per-task=1": [2],
    "-N1 -n2 --gpus-per-task=2": [4],
    "-N1 -n3 --tres-per-task=gres/gpu:1": [3],
    "-N1 -n4 --ntasks-per-gpu=1": [4],
    "-N1 -n4 --ntasks-per-gpu=2": [2],
    "-N1 -n4 --gpus=4 --gpu-bind=single:1": [4],
    "-N1 -n4 --gpus=4 --gpu-bind=closest": [4],
    "-N1 -n2 --gpus=4 --gpu-bind=per_task:2": [4],
    "-N1 -n2 --gpus=2 --gpu-bind=map_gpu:1,0": [2],
    "-N1 -n2 --gpus=4 --gpu-bind=mask_gpu:0x3,0xc": [4],
    "-N1 -n2 --gpus=2 --tres-bind=gres/gpu:single:1": [2],
    "-N1 -n2 --gpus-per-task=1 --gpu-bind=none": [2],
    "-N1 -n2 --gpus-per-socket=2 --sockets-per-node=1 --gpu-bind=single:1": [2],
    "-N2 --ntasks-per-node=4 --gpus-per-task=1": [4, 4],
    "-N2 -n4 --gpus-per-node=2 --gpu-bind=single:1": [2, 2],
}
# The container has the cards that it asks for and can open. The fake NVML gives card K the UUID GPU-0000000K.
COUNT_GPUS = """#!/bin/sh
count=0
for k in 0 1 2 3; do
    case ${CONTAINER_GPUS?} in all | *GPU-0000000$k*) (: <> %s/dev/nvidia$k) 2>/dev/null && count=$((count + 1)) ;; esac
done
echo $SLURM_NODEID $count
"""


def gpus_in_containers(c, *command, env=None):
    """For each node, the numbers of GPUs that its container can have, depending on the task that starts it."""
    counts = {}
    for line in c.run(*command, "./count-gpus", user=USER, env=env).ok().out.splitlines():
        node, count = map(int, line.split())
        counts.setdefault(node, set()).add(count)
    return [counts[node] for node in sorted(counts)]


@test(sizes="ci full", prolog=False)
def test_node_container_gpus(t):
    build(t, "node_container")
    c = cluster(t, nvml=4, nodes=2, cpus=4, start=False, settings={"MusterSpank": "yes", "PluginDir": t.dir, "DefMemPerCPU": "50"})
    plug(c, "required node_container.so")
    local.up(c.c)
    root = local.gpu_root(c.c, "n1").replace("/n1", "/$SLURMD_NODENAME")
    check("$" in root, "the devices of the nodes are not in folders of their names: %s", root)
    local.write(c.home + "/count-gpus", COUNT_GPUS % root, 0o755)
    for request, gpus in REQUESTS.items():
        equal(gpus_in_containers(c, "srun", *request.split()), [{count} for count in gpus], "the GPUs with " + request)
    bound = ("srun", "-N1", "-n4", "--gpus-per-task=1")
    equal(gpus_in_containers(c, *bound, env={"NVIDIA_VISIBLE_DEVICES": "all"}), [{4}], "the GPUs with the user's own value")
    equal(gpus_in_containers(c, "salloc", "-N1", "-n4", "--gpus-per-task=1", "srun"), [{4}], "the GPUs with the job's request")
    equal(gpus_in_containers(c, "salloc", "-N1", "-n4", "--gpus=4", "srun", "-n2", "--gpus=2", "--gpu-bind=single:1"), [{2}],
          "the GPUs of a step that has half of the job's")

    reconfigure(c, "SlurmctldParameters=export_nvidia_visible_devices").ok()
    wait_until("the one GPU that the variable names", 60, lambda: gpus_in_containers(c, *bound) == [{1}])
