"""Three controllers of a full GPU site with quotas, preemption, blocks and a deep queue of varied requests.

In each second ten jobs end and ten are submitted, beside four readers. After a third of the time, a team that uses nothing
asks for the eighth of the nodes that it owns. These variables change the run:

    MUSTER_BENCH_NODES     nodes, a multiple of 16; by default 64, 256 or 1,024 for the three sizes
    MUSTER_BENCH_PENDING   queued jobs; by default ten for each node, and at most 20,000
    MUSTER_BENCH_SECONDS   how long to measure
    MUSTER_BENCH_WARM_UP   seconds of that load, without the owner, before measuring; 360 gives a steady state
    MUSTER_BENCH_CORES     the CPU time that each controller may use meanwhile, such as 0.25
    MUSTER_BENCH_BASELINE  a build directory, or the number of the previous release, to measure first
"""
import concurrent.futures
import contextlib
import math
import os
import pathlib
import random
import re
import threading
import time
from collections.abc import Iterator

import benchlib
import gpu_site
import harness
import wire
from gpu_site import GPUS, JOB, OWNER, TEAMS, Site

RATE, PERIOD_USEC = 10, 100000
# The weights of (nodes, GPUs on each).
SIZES = {(1, 1): 45, (1, 2): 15, (1, 4): 10, (1, 8): 20, (2, 8): 5, (4, 8): 3, (8, 8): 2}
READERS = [("squeue", "-A", TEAMS[0]), ("squeue", "-t", "pending", "-q", "high"), ("sinfo",),
           ("sacct", "-aX", "-s", "completed", "-S", "now-60", "-E", "now")]
REFILL, RECLAIM = ("freed GPU to the next start, 99th percentile", "ms"), ("owner's sbatch to its start", "s")
TARGET_RATIOS = {REFILL: 100, RECLAIM: 8}  # By which 10,000 nodes are to be faster than under the previous release.
Figures = dict[tuple[str, str], float]


def request(rng: random.Random, urgent_weight: float) -> list[str]:
    (nodes, gpus), = rng.choices(list(SIZES), list(SIZES.values()))
    qos, = rng.choices(("low", "normal", "high"), (50, 50, urgent_weight))
    return ["sbatch", *JOB, "-A", rng.choice(TEAMS), "-q", qos, f"-N{nodes}", f"--gpus-per-node={gpus}",
            f"-c{gpus * rng.choice((4, 8, 12))}", f"--time={rng.choice((30, 60, 120, 240, 720, 1440)) + rng.randrange(30)}"]


def add_queue(site: Site, rng: random.Random, jobs: int) -> None:
    site.commands.run("scontrol", "update", "partitionname=debug", "state=down")
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda words: site.commands.run(*words), [request(rng, 0.2) for _ in range(jobs)]))
    site.commands.run("scontrol", "update", "partitionname=debug", "state=up")


@contextlib.contextmanager
def limited(pid: int, cores: float) -> Iterator[None]:
    """Moves the process into a new cgroup of version 1 or 2, and back."""
    root = pathlib.Path("/sys/fs/cgroup")
    groups = pathlib.Path(f"/proc/{pid}/cgroup").read_text()
    version_1 = re.search(r"^\d+:(?:\w+,)*cpu(?:,\w+)*:/(.*)", groups, re.M)
    if version_1:
        root, home = root / "cpu", version_1[1]
    else:
        home = re.findall(r"^0::/(.*)", groups, re.M)[0]
    group = root / f"muster-bench-{pid}"
    group.mkdir()
    try:
        limit = group / ("cpu.cfs_quota_us" if version_1 else "cpu.max")
        harness.check(limit.exists(), "%s has no cpu controller", root)
        limit.write_text(str(int(cores * PERIOD_USEC)))
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            (root / home / "cgroup.procs").write_text(member)
        group.rmdir()


def term(site: Site) -> int:
    cluster = site.cluster
    return int(max(row["term"] for row in wire.controllers(cluster.socket(cluster.leader(120)), 60).values()))


def percentile(values: list[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1] if values else math.nan


class Load:
    """The users. A request that fails is counted, and the load goes on."""

    def __init__(self, site: Site, seconds: float) -> None:
        self.site, self.began = site, time.monotonic()
        self.end = self.began + seconds
        self.failures: list[str] = []
        self.submissions: list[float] = []
        self.reads: list[float] = []
        self.owner_sec, self.owner_state = math.nan, "no answer"

    def run(self, times: list[float], *words: str) -> list[str]:
        began = time.monotonic()
        try:
            return list(self.site.commands.lines(*words))
        except harness.Failed as failure:
            self.failures.append(str(failure))
            return []
        finally:
            times.append(time.monotonic() - began)

    def read(self, words: tuple[str, ...]) -> None:
        while time.monotonic() < self.end:
            self.run(self.reads, *words)
            time.sleep(1)

    def reclaim(self) -> None:
        time.sleep((self.end - self.began) / 3)
        asked = time.monotonic()
        job = self.run(self.submissions, "sbatch", *JOB, "-A", OWNER, f"-N{self.site.nodes // 8}", f"--gpus-per-node={GPUS}",
                       "-c64", "-t", "1-0")
        while job and time.monotonic() < self.end:
            # Asking for the start time would run a simulation, which can take longer than the reclaim.
            self.owner_state = "".join(self.run(self.reads, "squeue", "-h", "-t", "all", "-j", job[0], "-o", "%T %r"))
            if self.owner_state.startswith(("RUNNING", "COMPLET")):
                self.owner_sec = time.monotonic() - asked
                return
            time.sleep(0.05)

    def apply(self, rng: random.Random, reclaims: bool = True) -> None:
        """Submissions keep their pace however long the earlier ones take, so that a stall hits as many as it would at a site."""
        threads = [threading.Thread(target=self.read, args=(words,)) for words in READERS]
        if reclaims:
            threads.append(threading.Thread(target=self.reclaim))
        for thread in threads:
            thread.start()
        for count in range(int((self.end - self.began) * RATE)):
            time.sleep(max(0, self.began + count / RATE - time.monotonic()))
            threads.append(threading.Thread(target=self.run, args=(self.submissions, *request(rng, 2))))
            threads[-1].start()
        for thread in threads:
            thread.join()


def refill_delays(site: Site, load: Load) -> tuple[int, list[float]]:
    """The number of jobs that ended during LOAD, and the delays of those whose GPUs have got another job."""
    def is_measured(usec: str) -> bool:
        return load.began <= int(usec) / 1e6 < load.end
    text = site.log.read_text()
    delays = [int(delay) / 1e6 for freed, delay in re.findall(r"^refilled (\d+) (\d+)\n", text, re.M) if is_measured(freed)]
    return sum(map(is_measured, re.findall(r"^freed (\d+)\n", text, re.M))), delays


def measure(bench: benchlib.Bench, name: str, build: str, nodes: int) -> Figures:
    pending = int(os.environ.get("MUSTER_BENCH_PENDING", min(10 * nodes, 20000)))
    seconds = float(os.environ.get("MUSTER_BENCH_SECONDS", bench.sized(15, 30, 90)))
    cores, rng = float(os.environ.get("MUSTER_BENCH_CORES", 0)), random.Random(1)
    with gpu_site.running(bench, build, nodes, "--end-rate", str(RATE)) as site, contextlib.ExitStack() as limits:
        site.fill()
        add_queue(site, rng, pending)
        time.sleep(seconds / 6)  # The first cycle preempts for the urgent jobs of the whole queue.
        warm_up_sec = float(os.environ.get("MUSTER_BENCH_WARM_UP", 0))
        if warm_up_sec:
            site.start_ending()
            Load(site, warm_up_sec).apply(rng, reclaims=False)
        node_failures, first_term = site.failed_node_requests(), term(site)
        for pid in benchlib.controller_pids(site.cluster) if cores else []:
            limits.enter_context(limited(pid, cores))
        cpu, load = benchlib.controllers_cpu(site.cluster), Load(site, seconds)
        if not warm_up_sec:
            site.start_ending()
        load.apply(rng)
        cpu = (benchlib.controllers_cpu(site.cluster) - cpu) / (time.monotonic() - load.began)
        limits.close()
        node_failures, elections = site.failed_node_requests() - node_failures, term(site) - first_term
        ends, delays = refill_delays(site, load)
        busy = site.busy_gpus()
    bench.say("%s: the owner's job %s: %s", name, "did not start" if math.isnan(load.owner_sec) else "started", load.owner_state)
    for failure in load.failures[:5]:
        bench.say("%s: %s", name, failure.strip())
    return {
        ("jobs that ended", ""): ends,
        ("  whose GPUs got another job", ""): len(delays),
        ("freed GPU to the next start, median", "ms"): percentile(delays, 50) * 1e3,
        REFILL: percentile(delays, 99) * 1e3,
        ("GPUs in use at the end", "%"): 100 * busy / (nodes * GPUS),
        ("sbatch, median", "ms"): percentile(load.submissions, 50) * 1e3,
        ("sbatch, 99th percentile", "ms"): percentile(load.submissions, 99) * 1e3,
        ("sbatch, slowest", "ms"): max(load.submissions) * 1e3,
        ("slowest read", "ms"): max(load.reads) * 1e3,
        ("CPU time of the three controllers", "cores"): cpu,
        ("elections", ""): elections,
        ("failed commands", ""): len(load.failures),
        ("failed requests of nodes", ""): node_failures,
        ("owner's jobs that started", "of 1"): int(not math.isnan(load.owner_sec)),
        RECLAIM: load.owner_sec,
    }


def bench_live_site(bench: benchlib.Bench) -> None:
    nodes = int(os.environ.get("MUSTER_BENCH_NODES", bench.sized(64, 256, 1024)))
    *baselines, figures = (measure(bench, name, build, nodes) for name, build in gpu_site.builds().items())
    for key, value in figures.items():
        beside: dict[str, float] = {}
        for other in baselines:
            beside["baseline"] = round(other[key]) if other[key] > 100 else other[key]
            if key in TARGET_RATIOS:
                beside.update(ratio=other[key] / value, target_at_least=TARGET_RATIOS[key])
        bench.row(f"{nodes} nodes: {key[0]}", value, key[1], **beside)
    for what in "elections", "failed commands", "failed requests of nodes":
        harness.equal(figures[what, ""], 0, what)
