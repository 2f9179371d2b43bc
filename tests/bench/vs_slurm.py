"""tests/bench/run --vs-slurm: the same commands against Muster and against Slurm 24.11 (slurm.py), one cluster at a time."""
import pathlib
import statistics
import time

import bench_scheduler
import benchlib
import harness
import pins
import slurm
import slurm_cycle
import test_munge

NODES, CPUS, CLIENTS = 4, 64, 16
HELD = ("sbatch", "-H", "-o", "/dev/null", "--wrap", "true")


def array_rate(commands, tasks):
    """sbatch --wait would tell of failed tasks, but Slurm's polls so rarely that it would count against Slurm."""
    began = time.perf_counter()
    commands.run("sbatch", "-a", "1-%d" % tasks, "-o", "/dev/null", "--wrap", "true")
    states = ["PD"]
    while set(states) - {"CD"}:
        harness.check(set(states) <= {"PD", "CF", "R", "CG", "CD"}, "array tasks failed: %s", set(states))
        harness.check(time.perf_counter() - began < 600, "the array did not finish in 600 s")
        time.sleep(max(0.05, (time.perf_counter() - began) / 50))
        states = commands.lines("squeue", "-h", "-t", "all", "-o", "%t")
    return tasks / (time.perf_counter() - began)


def first_line_seconds(commands, number):
    output, began = pathlib.Path(commands.directory, "first-line-%d" % number), time.time()
    commands.run("sbatch", "-o", output, "--wrap", "date +%s.%N")
    commands.wait_empty()
    return float(output.read_text()) - began


def cancel_seconds(commands):
    began = time.perf_counter()
    commands.run("scancel", "-u", "root")
    commands.wait_empty(pause=0.02)
    return time.perf_counter() - began


def measure(commands, jobs, tasks):
    """The figures that both systems have. The submissions fill the queue that is then listed and cancelled."""
    first_line = statistics.median(first_line_seconds(commands, number) for number in range(9)) * 1e3
    figures = {"first": first_line, "array": array_rate(commands, tasks), "sbatch": commands.rate(CLIENTS, jobs, *HELD)}
    queued = commands.queued()
    harness.check(queued == jobs, "%d jobs are queued after %d submissions", queued, jobs)
    figures["squeue"] = commands.median_seconds(15, "squeue") * 1e3
    figures["json"] = commands.median_seconds(3, "squeue", "--json") * 1e3
    figures["scancel"] = cancel_seconds(commands) * 1e3
    return figures


def measure_muster(bench, jobs, tasks, controllers):
    munge = test_munge.Munge(bench, "%s/munge%d" % (bench.dir, controllers))
    cluster = bench.cluster({"DefMemPerCPU": "16", "AuthInfo": "socket=" + munge.socket}, controllers=controllers, nodes=NODES, cpus=CPUS)
    commands = benchlib.Commands.of(cluster)
    figures = measure(commands, jobs, tasks)
    remote = benchlib.Commands({**commands.environment, **test_munge.far(cluster, "login")}, commands.directory)
    figures["tcp"] = remote.rate(CLIENTS, jobs // 4, *HELD)
    figures["open"] = 3 * jobs / commands.seconds("muster", "bench", "submit", "-c", 256, "-n", 3 * jobs)
    figures["start"] = commands.rate(CLIENTS, jobs // 4, "sbatch", "--version")
    cluster.down()
    return figures


def bench_slurm(bench):
    jobs, tasks = bench.sized((1000, 100), (10000, 500), (10000, 2000))
    theirs = slurm.call(bench.dir + "/slurm", NODES, CPUS, measure, jobs, tasks)
    theirs["open"] = theirs["sbatch"]
    # The targets are for three controllers. One shows what it costs that all three share this machine's CPUs.
    ours, single = (measure_muster(bench, jobs, tasks, controllers) for controllers in (3, 1))
    judgement = pins.Judgement("vs_slurm")
    for key, what, unit, target in (("squeue", "squeue of %d jobs" % jobs, "ms", 10),
                                    ("json", "squeue --json of %d jobs" % jobs, "ms", 2),
                                    ("sbatch", "sbatch -H, %d processes at a time" % CLIENTS, "jobs/s", 2),
                                    ("open", "256 open connections, against Slurm's %d processes" % CLIENTS, "jobs/s", 35),
                                    ("array", "array of %d tasks of true, finished" % tasks, "tasks/s", 12),
                                    ("first", "sbatch to the script's first line", "ms", 67),
                                    ("scancel", "scancel of %d jobs, until gone" % jobs, "ms", 60)):
        ratio, alone = (theirs[key] / run[key] if unit == "ms" else run[key] / theirs[key] for run in (ours, single))
        bench.row(what, ours[key], unit, slurm=round(theirs[key]), ratio=ratio, target=target, one_controller_ratio=alone)
        judgement.at_least(key, "ratio", ratio, target)
    bench.row("sbatch -H over TCP with MUNGE, %d processes" % CLIENTS, ours["tcp"], "jobs/s", ratio=ours["tcp"] / theirs["sbatch"],
              one_controller_ratio=single["tcp"] / theirs["sbatch"])
    bench.row("only starting sbatch, with --version", ours["start"], "starts/s", ratio=ours["start"] / theirs["sbatch"])
    # Both measurements use all CPUs, so their times add up.
    limit = 1 / (1 / ours["start"] + 1 / ours["open"])
    bench.row("the limit for sbatch: a start and a batched submission", limit, "jobs/s", ratio=limit / theirs["sbatch"])
    if bench.size == "ci":  # The ratios depend on the size, and the bounds are for the default.
        bench.conclude(judgement)


def bench_cycle(bench):
    """Slurm's cycle counts with the smaller of its time by sdiag and its CPU time, so a busy machine does not slow it.

    Slurm has the traits of the full site but its quotas."""
    nodes, pending = bench.sized((32, 200), (128, 1000), (1024, 10000))
    ours = bench_scheduler.whole_cycles("end", nodes, pending, *bench_scheduler.FULL_SITE)
    traits = [trait for trait in bench_scheduler.FULL_SITE if trait != "quotas"]
    _, queue = bench_scheduler.run(pathlib.Path(bench_scheduler.BUILD, bench_scheduler.CYCLE), "queue", nodes, pending, *traits)
    theirs = slurm_cycle.measure(nodes, queue.splitlines(), "blocks" in traits)
    bench.row("a cycle, %d nodes, %d pending" % (nodes, pending), ours["ms_mean"], "ms", planned=round(ours["planned"]),
              ratio=min(theirs["sdiag_ms"], theirs["cpu_ms"]) / ours["ms_mean"], target=20,
              **{"slurm_" + name: round(value) for name, value in theirs.items()})
