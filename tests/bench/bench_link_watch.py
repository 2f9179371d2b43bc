"""What the watch on eight adapters costs an idle node. The simulated sysfs lacks the time that a real driver takes."""
import pathlib
import time

import benchlib
import harness


def cpu_seconds(pid: int) -> float:
    """Of the process and its descendants."""
    seconds = 0.0
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        seconds += int((task / "schedstat").read_text().split()[0]) / 1e9
        seconds += sum(cpu_seconds(int(child)) for child in (task / "children").read_text().split())
    return seconds


def bench_link_watch(bench: benchlib.Bench) -> None:
    seconds = bench.sized(15, 60, 300)
    clusters = [bench.cluster(controllers=1, nodes=1, gpus=0, infiniband=adapters) for adapters in (0, 8)]
    agents = [harness.local.child_of(cluster.c, "n1") for cluster in clusters]
    time.sleep(3)
    before = [cpu_seconds(agent) for agent in agents]
    time.sleep(seconds)
    without, watching = (100 * (cpu_seconds(agent) - first) / seconds for agent, first in zip(agents, before))
    bench.row("the watch on 8 adapters", watching - without, "% of a core", target=0.1, agent_without_it=without)
