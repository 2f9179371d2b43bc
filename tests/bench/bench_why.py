"""muster why beside a long queue, while 50 users ask at once."""
import concurrent.futures
import pwd
import subprocess
import time

import benchlib
from bench_watchers import cpu_nanoseconds
from harness import Cluster, check, wait_until

ASKERS, FIRST_UID, TARGET_MS = 50, 61000, 100
JOB = ("--gres=gpu:1", "-c2", "--mem=10", "-t60", "-o", "/dev/null", "--wrap", "sleep 3600")


def wait_quiet(cluster: Cluster) -> None:
    def is_quiet() -> bool:
        before = cpu_nanoseconds(cluster)
        time.sleep(0.5)
        return cpu_nanoseconds(cluster) - before < 25e6
    wait_until("an idle controller", 600, is_quiet)


def answers(commands: benchlib.Commands, uid: int, words: list[str]) -> bool:
    ran = subprocess.run(["muster", *words], env=commands.environment, cwd="/", user=uid, group=pwd.getpwnam("nobody").pw_gid,
                         extra_groups=[], capture_output=True, check=False)
    return ran.returncode == 0 and bool(ran.stdout)


def measure(bench: benchlib.Bench, cluster: Cluster, what: str, questions: list[list[str]]) -> None:
    """Each question is asked by a user of its own, all at once. Then some are asked alone, for the most costly."""
    commands = benchlib.Commands.of(cluster)
    wait_quiet(cluster)
    before = cpu_nanoseconds(cluster)
    with concurrent.futures.ThreadPoolExecutor(ASKERS) as pool:
        results = list(pool.map(lambda n: answers(commands, FIRST_UID + n, questions[n]), range(ASKERS)))
    mean_ms = (cpu_nanoseconds(cluster) - before) / 1e6 / ASKERS
    most_ms = 0.0
    for question in questions[::7]:
        before = cpu_nanoseconds(cluster)
        results.append(answers(commands, FIRST_UID, question))
        most_ms = max(most_ms, (cpu_nanoseconds(cluster) - before) / 1e6)
    bench.row(what + ", controller's CPU", mean_ms, "ms", most_ms=most_ms, target=TARGET_MS, failed=results.count(False))
    check(all(results), "%d of %d requests failed", results.count(False), len(results))


def bench_why(bench: benchlib.Bench) -> None:
    cluster = bench.cluster(controllers=1, nodes=6, cpus=4, gpus=2)
    commands = benchlib.Commands.of(cluster)
    running, pending = 12, 0
    commands.run("scontrol", "update", "PartitionName=debug", "DefaultTime=60")
    commands.rate(4, running, "sbatch", *JOB)
    for count in bench.sized((100, 1000), (100, 1000, 100000), (100, 1000, 100000)):
        commands.run("muster", "bench", "submit", "-c", 8, "-n", count - pending, "--run")
        pending = count
        check(len(commands.lines("squeue", "-h", "-tPD", "-o%i")) == count, "%d jobs are not pending", count)
        jobs = [str(running + count * (n + 1) // ASKERS) for n in range(ASKERS)]
        measure(bench, cluster, "why with %d pending jobs" % count, [["why", job] for job in jobs])
        measure(bench, cluster, "the same with --what-would-help", [["why", job, "--what-would-help"] for job in jobs])
        measure(bench, cluster, "muster gpus with %d pending jobs" % count, [["gpus"]] * ASKERS)
    commands.run("scancel", "-u", "root")
