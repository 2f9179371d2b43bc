"""Large clusters and long runs, on simulated nodes (agents.c) that end each job as soon as it starts."""
import contextlib
import os
import pathlib
import signal
import statistics
import subprocess
import time

import benchlib
import harness

local = harness.local
FLAT_GROWTH = 1.05  # Snapshots, flushes and trims make resident memory rise and fall by a few percent.


def count_nodes(commands, *options):
    return sum(map(int, commands.lines("sinfo", "-h", "-o", "%D", *options)))


@contextlib.contextmanager
def simulated_nodes(cluster, count, *options):
    """Replaces the cluster's nodes by COUNT simulated ones. OPTIONS are for agents.c. Gives the cluster's Commands."""
    commands = benchlib.Commands.of(cluster)
    conf = pathlib.Path(cluster.dir, "muster.conf")
    for name in cluster.c["nodes"]:
        cluster.stop(name)
    lines = [line for line in conf.read_text().splitlines() if not line.startswith(("NodeName", "PartitionName"))]
    lines += ["NodeName=v[1-%d] NodeAddr=127.0.0.1 CPUs=64 RealMemory=512000" % count, "PartitionName=debug Nodes=ALL Default=YES"]
    conf.write_text("\n".join(lines) + "\n")
    commands.run("scontrol", "reconfigure")
    program = benchlib.simulated_nodes_program(cluster)
    log = pathlib.Path(cluster.dir, "agents.log")
    with log.open("w") as out, subprocess.Popen([program, conf, "--enroll", "--seconds", "86400", *options], stdout=out) as agents:
        try:
            def registered():
                harness.check(agents.poll() is None, "the simulated nodes ended")
                return " %d registered" % count in log.read_text() and count_nodes(commands, "-r", "-t", "idle") == count
            harness.wait_until("all simulated nodes", 600, registered, 0.5)
            yield commands
            harness.check(agents.poll() is None, "the simulated nodes ended")
        finally:
            agents.kill()


def run_jobs(commands, jobs):
    commands.run("muster", "bench", "submit", "-c", 64, "-n", jobs, "--run")
    commands.wait_empty()


def baseline_cluster(bench):
    """Controllers and commands of the baseline. The one agent, which simulated nodes replace, is the present one."""
    build = benchlib.baseline_build()
    cluster = bench.cluster(nodes=1, gpus=0, start=False)
    cluster.c["nodes"]["n1"]["build"] = cluster.c["build"]
    cluster.c["build"] = build
    local.up(cluster.c)
    return cluster


def throughput(cluster, nodes, jobs):
    """Jobs a second, and the controllers' CPU milliseconds a job."""
    with simulated_nodes(cluster, nodes) as commands:
        cpu, began = benchlib.controllers_cpu(cluster), time.perf_counter()
        run_jobs(commands, jobs)
        figures = jobs / (time.perf_counter() - began), (benchlib.controllers_cpu(cluster) - cpu) / jobs * 1e3
    cluster.down()
    return figures


def bench_scale_jobs(bench):
    """The builds take turns, and each figure is the median of three runs."""
    nodes, jobs = bench.sized((200, 1000), (10000, 20000), (10000, 40000))
    runs = [(*throughput(baseline_cluster(bench), nodes, jobs), *throughput(bench.cluster(nodes=1, gpus=0), nodes, jobs))
            for _ in range(3)]
    old_rate, old_cpu, rate, cpu = map(statistics.median, zip(*runs))
    ratio = statistics.median(ours / theirs for theirs, _, ours, _ in runs)
    bench.row("jobs through %d simulated nodes" % nodes, rate, "jobs/s", baseline=round(old_rate), ratio=ratio,
              controllers_cpu_ms=cpu, baseline_cpu_ms=old_cpu)


def bench_scale_wide(bench):
    """One job on all nodes, against as many jobs of one node. Every query meanwhile must succeed."""
    nodes = bench.sized(200, 10000, 10000)
    with simulated_nodes(bench.cluster(nodes=1, gpus=0), nodes) as commands:
        began = time.perf_counter()
        commands.run("sbatch", "-N", nodes, "--wrap", "true")
        slowest = 0
        while True:
            asked = time.perf_counter()
            queued = commands.queued()
            slowest = max(slowest, time.perf_counter() - asked)
            if not queued:
                break
            time.sleep(0.1)
        wide, began = time.perf_counter() - began, time.perf_counter()
        harness.equal(commands.lines("sacct", "-nXP", "-o", "state,nnodes"), ["COMPLETED|%d" % nodes], "the job")
        run_jobs(commands, nodes)
        narrow = time.perf_counter() - began
    bench.row("one job on %d simulated nodes, until it is gone" % nodes, wide, "s", one_job_a_node_s=narrow, ratio=wide / narrow,
              slowest_squeue_s=slowest)


def bench_scale_memory(bench):
    """One controller's resident memory after each 5,000 jobs. Its caches and its table of request IDs are full after a million
    jobs, so at the full size the benchmark fails if the last million need more memory than the second."""
    jobs, step, samples = bench.sized(15000, 150000, 3000000), 5000, []
    cluster = bench.cluster(controllers=1, nodes=1, gpus=0)
    pid, = benchlib.controller_pids(cluster)
    with simulated_nodes(cluster, 100) as commands:
        for _ in range(jobs // step):
            run_jobs(commands, step)
            samples.append(benchlib.resident_mb(pid))
    thirds = [samples[len(samples) * i // 3:len(samples) * (i + 1) // 3] for i in range(3)]
    medians = [statistics.median(third) for third in thirds]
    growth = medians[2] / medians[1]
    bench.row("controller memory, %d jobs through a short queue" % jobs, max(samples), "MB", last_third_to_second=growth,
              median_by_third=",".join("%.0f" % median for median in medians),
              peak_by_third=",".join("%.0f" % max(third) for third in thirds))
    if bench.size == "full":
        harness.check(growth <= FLAT_GROWTH, "memory grew from %.0f to %.0f MB after the second million jobs", *medians[1:])


def bench_scale_catch_up(bench):
    """A follower is paused while jobs pass, and catches up. It should not keep the memory that this takes."""
    jobs = bench.sized(2000, 20000, 20000)
    cluster = bench.cluster(nodes=1, gpus=0)
    with simulated_nodes(cluster, 100) as commands:
        for _ in range(10):
            run_jobs(commands, jobs // 10)
        steady, paused = (local.child_of(cluster.c, name) for name in cluster.controllers() if name != cluster.leader())
        os.kill(paused, signal.SIGSTOP)
        try:
            commands.run("muster", "bench", "submit", "-c", 64, "-n", jobs, "--run")
        finally:
            os.kill(paused, signal.SIGCONT)
        commands.wait_empty()
        time.sleep(bench.sized(1, 60, 60))
        ours, other = benchlib.resident_mb(paused), benchlib.resident_mb(steady)
    bench.row("follower memory after catching up on %d jobs" % jobs, ours, "MB", other_follower=round(other), ratio=round(ours / other, 2))


def bench_scale_failover(bench):
    """Watches for longer than SlurmdTimeout, after which a node that the new leader has not heard from would be down."""
    nodes, jobs, timeout = bench.sized((200, 2000, 10), (10000, 100000, 30), (10000, 100000, 300))
    cluster = bench.cluster({"SlurmdTimeout": str(timeout)}, nodes=1, gpus=0)
    with simulated_nodes(cluster, nodes) as commands:
        commands.run("muster", "bench", "submit", "-c", 256, "-n", jobs)
        down = count_nodes(commands, "-t", "down")
        bench.row("nodes down after the submissions, before the failover", down, "nodes", target=0, timeout_s=timeout)
        harness.wait_until("all nodes to respond", 120, lambda: count_nodes(commands, "-r", "-t", "idle") == nodes, 0.5)
        leader, began = cluster.leader(), time.perf_counter()
        with cluster.dying(leader):
            commands.run("sbatch", "-H", "--wrap", "true")
            took = time.perf_counter() - began
        while time.perf_counter() - began < took + timeout * 1.2:
            time.sleep(1)
            harness.equal(count_nodes(commands, "-t", "down"), 0, "nodes that are down after the failover")
        harness.wait_until("all nodes to respond", 60, lambda: count_nodes(commands, "-r", "-t", "idle") == nodes, 0.5)
        harness.equal(commands.queued(), jobs + 1, "queued jobs after the failover")
    bench.row("failover with %d nodes and %d jobs, to the next ID" % (nodes, jobs), took, "s", nodes_down=0)
