"""Short array tasks on real agents, beside another build: the previous release, or the one in $MUSTER_BENCH_BASELINE."""
import collections
import statistics
import time

import benchlib
import harness

local = harness.local
NODES, CPUS, RUNS = 4, 64, 8


def node_cpu(cluster):
    """CPU seconds of the agents, the step daemons, the tasks and the kernel's work for them. The machine must be quiet."""
    return benchlib.machine_cpu() - benchlib.controllers_cpu(cluster)


def measure(bench, build, tasks):
    """Tasks a second, and the milliseconds of CPU time that a task takes on the nodes and on the controllers."""
    cluster = bench.cluster({"DefMemPerCPU": "16"}, nodes=NODES, cpus=CPUS, start=False)
    cluster.c["build"] = build
    local.up(cluster.c)
    commands = benchlib.Commands.of(cluster)
    nodes, controllers = node_cpu(cluster), benchlib.controllers_cpu(cluster)
    began = time.perf_counter()
    commands.run("sbatch", "--wait", "-a", "1-%d" % tasks, "-o", "/dev/null", "--wrap", "true")
    seconds = time.perf_counter() - began
    nodes, controllers = node_cpu(cluster) - nodes, benchlib.controllers_cpu(cluster) - controllers
    commands.wait_empty()
    states = collections.Counter(commands.lines("sacct", "-XnP", "--duplicates", "-o", "State"))
    harness.equal(states, {"COMPLETED": tasks}, "the runs of the array")
    cluster.down()
    return tasks / seconds, nodes * 1e3 / tasks, controllers * 1e3 / tasks


def bench_launch(bench):
    """The builds take turns, also in going first, so that both meet the same load and the same state of the file system."""
    tasks = bench.sized(200, 2000, 10000)
    baseline = benchlib.baseline_build()
    builds = [local.find_build(), baseline]
    pairs = [[measure(bench, build, tasks) for build in builds[::order]][::order] for order in (1, -1) * (RUNS // 2)]
    for column, (what, unit) in enumerate((("array of %d tasks of true, finished" % tasks, "tasks/s"),
                                           ("CPU time of a task on the nodes", "ms"),
                                           ("CPU time of a task on three controllers", "ms"))):
        ours, theirs = (statistics.median(pair[side][column] for pair in pairs) for side in (0, 1))
        ratio = statistics.median(pair[0][column] / pair[1][column] for pair in pairs)
        bench.row(what, ours, unit, baseline=theirs, ratio=ratio)
