"""A cluster of simulated 8-GPU nodes in blocks, of which eight teams own an eighth each. The team `owner` runs nothing."""
import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Iterator

import benchlib
import harness
import release_build

local = harness.local
GPUS, BLOCK_NODES = 8, 16
OWNER, TEAMS = "owner", [f"team{number}" for number in range(1, 8)]
SETTINGS = {"GresTypes": "gpu", "AccountingStorageTRES": "gres/gpu", "AccountingStorageEnforce": "limits,qos",
            "PriorityType": "priority/multifactor", "PriorityWeightFairshare": "10000", "PriorityWeightAge": "1000",
            "PriorityWeightQOS": "5000", "PreemptType": "preempt/qos", "PreemptMode": "REQUEUE", "MinJobAge": "300"}
JOB = ("--parsable", "--comment=stay", "--mem-per-gpu=64G", "--wrap=true")


def builds() -> dict[str, str]:
    """This build, after that of $MUSTER_BENCH_BASELINE if it is set: a build directory, or the number of the previous release."""
    baseline = os.environ.get("MUSTER_BENCH_BASELINE", "")
    if baseline == release_build.PREVIOUS:
        return {baseline: release_build.build_optimized(), "this build": local.find_build()}
    return {**({"baseline": os.path.abspath(baseline)} if baseline else {}), "this build": local.find_build()}


@dataclasses.dataclass
class Site:
    cluster: harness.Cluster
    commands: benchlib.Commands
    nodes: int
    agents: subprocess.Popen[bytes]
    log: pathlib.Path

    def check_agents(self) -> None:
        harness.check(self.agents.poll() is None, "the simulated nodes ended")

    def busy_gpus(self) -> int:
        self.check_agents()
        return sum(map(int, re.findall(r"gpu:h100:(\d+)", "\n".join(self.commands.lines("sinfo", "-hN", "-O", "GresUsed:60")))))

    def fill(self) -> None:
        """Seven teams take all GPUs with arrays of one-GPU jobs, half of them preemptible by QOS."""
        arrays = [(team, qos) for team in TEAMS for qos in ("low", "normal")]
        for index, (team, qos) in enumerate(arrays):
            tasks = len(range(index, self.nodes * GPUS, len(arrays)))
            self.commands.run("sbatch", *JOB, "-A", team, "-q", qos, f"--array=1-{tasks}", "--gpus-per-node=1", "-c8", "-t", "2-0")
        harness.wait_until("a full cluster", 1800, lambda: self.busy_gpus() == self.nodes * GPUS, 1 + self.nodes / 2000)

    def start_ending(self) -> None:
        self.agents.send_signal(signal.SIGUSR1)

    def failed_node_requests(self) -> int:
        time.sleep(1.1)  # The totals are printed once a second.
        return sum(map(int, re.findall(r"(\d+) refused, (\d+) broken, (\d+) timed out", self.log.read_text())[-1]))


def add_accounts(commands: benchlib.Commands, nodes: int) -> None:
    def change(line: str) -> None:
        commands.run("sacctmgr", "-i", *line.split())
    change("add qos low Priority=1")
    change("modify qos normal set Priority=10")
    change("add qos high Priority=100 Preempt=low")
    for team in OWNER, *TEAMS:
        change(f"add account {team} QuotaTRES=gres/gpu={nodes // 8 * GPUS} QOS=low,normal,high")
        change(f"add user root account={team}")


@contextlib.contextmanager
def running(bench: benchlib.Bench, build: str, nodes: int, *agent_options: str, controllers: int = 3,
            settings: dict[str, str] | None = None) -> Iterator[Site]:
    """Controllers, commands and simulated nodes are those of BUILD."""
    harness.check(nodes > 0 and nodes % BLOCK_NODES == 0, "the number of nodes must be a multiple of %d", BLOCK_NODES)
    cluster = bench.cluster({**SETTINGS, **(settings or {})}, controllers=controllers, nodes=1, gpus=0, start=False)
    cluster.c["nodes"]["n1"]["build"] = cluster.c["build"]
    cluster.c["build"] = build
    local.up(cluster.c)
    cluster.stop("n1")
    commands = benchlib.Commands.of(cluster)
    conf, log = pathlib.Path(cluster.dir, "muster.conf"), pathlib.Path(cluster.dir, "agents.log")
    lines = [line for line in conf.read_text().splitlines() if not line.startswith(("NodeName", "PartitionName"))]
    lines += [f"NodeName=v[1-{nodes}] NodeAddr=127.0.0.1 CPUs=128 RealMemory=1024000 Gres=gpu:h100:{GPUS}",
              "PartitionName=debug Nodes=ALL Default=YES", "TopologyPlugin=topology/block"]
    conf.write_text("\n".join(lines) + "\n")
    conf.with_name("gres.conf").write_text(f"Name=gpu Type=h100 File=/dev/nvidia[0-{GPUS - 1}]\n")
    conf.with_name("topology.conf").write_text("".join(
        f"BlockName=b{first} Nodes=v[{first}-{first + BLOCK_NODES - 1}]\n" for first in range(1, nodes, BLOCK_NODES)))
    commands.run("scontrol", "reconfigure")
    add_accounts(commands, nodes)
    program = benchlib.simulated_nodes_program(cluster)
    with log.open("w") as out, subprocess.Popen([program, conf, "--enroll", "--seconds", "86400", *agent_options], stdout=out) as agents:
        site = Site(cluster, commands, nodes, agents, log)

        def are_idle() -> bool:
            site.check_agents()
            return f" {nodes} registered" in log.read_text() and commands.lines("sinfo", "-hr", "-t", "idle", "-o", "%D") == [str(nodes)]
        try:
            harness.wait_until("all simulated nodes", 600, are_idle, 0.5)
            yield site
            site.check_agents()
        finally:
            agents.kill()
    cluster.down()
