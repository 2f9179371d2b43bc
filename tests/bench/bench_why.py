"""muster why beside a long queue, while 50 users ask at once."""
import concurrent.futures
import pwd
import subprocess
import time

import benchlib
from bench_watchers import cpu_nanoseconds
from harness import Cluster, check, wait_until

ASKERS, TARGET_MS = 50, 100
UIDS = [user.pw_uid for user in pwd.getpwall() if user.pw_uid]  # with fewer than 50, some ask twice
JOB = ("--gres=gpu:1", "-c2", "--mem=10", "-t60", "-o", "/dev/null", "--wrap", "sleep 3600")


def wait_quiet(cluster: Cluster) -> None:
    def is_quiet() -> bool:
        before = cpu_nanoseconds(cluster)
        time.sleep(0.5)
        return cpu_nanoseconds(cluster) - before < 25e6
    wait_until("an idle controller", 600, is_quiet)


def failure(commands: benchlib.Commands, uid: int, words: list[str]) -> str:
    """The error of a question that gets no answer, else an empty string."""
    ran = subprocess.run(["muster", *words], env=commands.environment, cwd="/", user=uid, group=pwd.getpwnam("nobody").pw_gid,
                         extra_groups=[], capture_output=True, check=False)
    return "" if ran.returncode == 0 and ran.stdout else "exit code %d: %s" % (ran.returncode, ran.stderr.decode())


def measure(bench: benchlib.Bench, cluster: Cluster, what: str, questions: list[list[str]]) -> None:
    """The questions are asked all at once. Then some are asked alone, for the most costly."""
    commands = benchlib.Commands.of(cluster)
    wait_quiet(cluster)
    before = cpu_nanoseconds(cluster)
    with concurrent.futures.ThreadPoolExecutor(ASKERS) as pool:
        results = list(pool.map(lambda n: failure(commands, UIDS[n % len(UIDS)], questions[n]), range(ASKERS)))
    mean_ms = (cpu_nanoseconds(cluster) - before) / 1e6 / ASKERS
    most_ms = 0.0
    for question in questions[::7]:
        before = cpu_nanoseconds(cluster)
        results.append(failure(commands, UIDS[0], question))
        most_ms = max(most_ms, (cpu_nanoseconds(cluster) - before) / 1e6)
    failures = [result for result in results if result]
    bench.row(what + ", controller's CPU", mean_ms, "ms", most_ms=most_ms, target=TARGET_MS, failed=len(failures))
    check(mean_ms <= TARGET_MS, "%s takes %.0f ms", what, mean_ms)
    check(most_ms <= TARGET_MS, "%s takes up to %.0f ms", what, most_ms)
    check(not failures, "%d of %d requests failed: %s", len(failures), len(results), failures[:1])


def bench_why(bench: benchlib.Bench) -> None:
    cluster = bench.cluster(controllers=1, nodes=6, cpus=4, gpus=2)
    commands = benchlib.Commands.of(cluster)
    running, pending = 12, 0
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
